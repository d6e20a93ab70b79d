import { arrayFamilies } from './arrays.js';
import { clientFamilies } from './clients.js';
import { fieldExpiryFamilies } from './field-expiry.js';
import { fieldOptionFamilies } from './field-options.js';
import type { NewerFamily } from './newer-family.js';
import { optionFamilies } from './options.js';
import { serverFamilies } from './servers.js';
import { streamFamilies } from './streams.js';
import { stringFamilies } from './strings.js';

/** The case families in this directory, by file name. */
export const NEWER: Readonly<Record<string, readonly NewerFamily[]>> = {
  arrays: arrayFamilies,
  clients: clientFamilies,
  'field-expiry': fieldExpiryFamilies,
  'field-options': fieldOptionFamilies,
  options: optionFamilies,
  servers: serverFamilies,
  streams: streamFamilies,
  strings: stringFamilies,
};
