/** Reasons why a put can't be accepted. Nothing is written then. */
import type { Failure } from '../failure.js';
import { SIBLINGS_MAX } from './limits.js';

const MERGE_FIRST = 'read the key and write the merged value with its token';
export const TOO_MANY_SIBLINGS: Failure = {
  code: 'Refused',
  reason: `the key has ${SIBLINGS_MAX} concurrent values: ${MERGE_FIRST}`,
};
export const TOO_MANY_ACTORS: Failure = {
  code: 'Refused',
  reason: `the key has concurrent values from too many node incarnations: ${MERGE_FIRST}`,
};
export const TOO_LARGE: Failure = {
  code: 'Refused',
  reason: `the concurrent values of the key are too large together (value-max-len): ${MERGE_FIRST}`,
};
