/** Bundler alias that replaces pako, a dependency of hdr-histogram-js, with Node's zlib to speed up startup. */
export { deflateSync as deflate, inflateSync as inflate } from 'node:zlib';
