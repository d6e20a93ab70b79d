/**
 * Injected into the bundle. The globals `Buffer` and `performance` are getters that run on every use, whereas V8 treats
 * imports as constants. This saves CPU time on every request.
 */
export { Buffer } from 'node:buffer';
export { performance } from 'node:perf_hooks';
