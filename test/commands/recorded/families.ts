import { arrayFamilies } from './arrays.js';
import { clientFamilies } from './clients.js';
import { fieldExpiryFamilies } from './field-expiry.js';
import { fieldOptionFamilies } from './field-options.js';
import { optionFamilies } from './options.js';
import type { RecordedFamily } from './recorded-family.js';
import { serverFamilies } from './servers.js';
import { streamFamilies } from './streams.js';
import { stringFamilies } from './strings.js';

/** The case families in this directory, by file name. */
export const RECORDED: Readonly<Record<string, readonly RecordedFamily[]>> = {
  arrays: arrayFamilies,
  clients: clientFamilies,
  'field-expiry': fieldExpiryFamilies,
  'field-options': fieldOptionFamilies,
  options: optionFamilies,
  servers: serverFamilies,
  streams: streamFamilies,
  strings: stringFamilies,
};
