/**
 * For the bundler: the part of hdr-histogram-js that a node uses. The package's own entry also loads its log writer,
 * which costs 15 ms of each start.
 */
export { build } from '../../node_modules/hdr-histogram-js/dist/HistogramBuilder.js';
