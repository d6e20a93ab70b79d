/** Loaded before each file of a whole suite, because reading the source maps is a large part of loading the product. */
process.setSourceMapsEnabled(false);
