/** For the bundler: replaces pako, which hdr-histogram-js loads, by Node's own zlib. That shortens a start. */
export { deflateSync as deflate, inflateSync as inflate } from 'node:zlib';
