/**
 * For the bundler. Node's globals of these names are getters, which run at each use. Imports are constants for V8,
 * which saves a node 5 % of its CPU time under pipelined load.
 */
export { Buffer } from 'node:buffer';
export { performance } from 'node:perf_hooks';
