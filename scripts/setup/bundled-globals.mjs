/**
 * Injected into the bundle. The globals `Buffer` and `performance` are getters that run on every use, whereas V8 treats
 * imports as constants. This saves 5 % of a node's CPU time under pipelined load.
 */
export { Buffer } from 'node:buffer';
export { performance } from 'node:perf_hooks';
