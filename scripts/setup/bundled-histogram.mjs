/**
 * Bundler alias for hdr-histogram-js that exports only what the server uses. The package's entry point also loads its
 * log writer, which slows the startup.
 */
export { build } from '../../node_modules/hdr-histogram-js/dist/HistogramBuilder.js';
