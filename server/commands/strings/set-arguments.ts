import { COMPARISONS } from '../../../cluster/updates/comparison.js';
import type { SetUpdate } from '../../../cluster/updates/set.js';
import { type Expiring, NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import { EXPIRY_OPTIONS, type ExpiryArgument, positiveExpiry } from '../arguments/expiry.js';
import { keyword } from '../arguments/words.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';

/** The options of `SET key value …`: those of Redis, and `CONTEXT token`. */
export interface SetArguments {
  condition: SetUpdate['condition'];
  /** `GET`: return the old value. */
  get: boolean;
  keepTtl: boolean;
  expiry: Expiring;
  token: Buffer | undefined;
}

const FIRST_OPTION = 3;

/** Parses the options from index `first`. `command` is the name used in error messages. */
export function parseSetArguments(
  args: readonly Buffer[],
  nowMs: number,
  first = FIRST_OPTION,
  command = 'set',
): SetArguments {
  const found: SetArguments = { condition: 'always', get: false, keepTtl: false, expiry: NO_EXPIRY, token: undefined };
  let expiry: (ExpiryArgument & { readonly word: string }) | undefined;
  for (let i = first; i < args.length; i++) {
    const word = keyword(args[i]);
    const next = args[i + 1];
    const expiryOption = EXPIRY_OPTIONS.get(word);
    const comparison = COMPARISONS.find((name) => name === word);
    if ((word === 'NX' || word === 'XX') && found.condition === 'always') {
      found.condition = word === 'NX' ? 'absent' : 'present';
    } else if ((word === 'NX' || word === 'XX') && found.condition === (word === 'NX' ? 'absent' : 'present')) {
      // Redis allows `NX` or `XX` to be repeated.
    } else if (comparison !== undefined && mayCompare(found, word) && next !== undefined) {
      found.condition = { word: comparison, to: next };
      i++;
    } else if (word === 'GET') {
      found.get = true;
    } else if (word === 'KEEPTTL' && expiry === undefined) {
      found.keepTtl = true;
    } else if (
      expiryOption !== undefined &&
      (expiry ?? { word }).word === word &&
      !found.keepTtl &&
      next !== undefined
    ) {
      // If an option is repeated, the last one wins, as in Redis.
      expiry = { word, argument: next, unit: expiryOption.unit, isAbsolute: expiryOption.isAbsolute };
      i++;
    } else if (word === 'CONTEXT' && found.token === undefined && next !== undefined) {
      found.token = next;
      i++;
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  if (expiry !== undefined) found.expiry = positiveExpiry(expiry, command, nowMs);
  return found;
}

/** A comparison such as `IFEQ` may be repeated (the last one wins), but not combined with another condition. */
function mayCompare({ condition }: SetArguments, word: string): boolean {
  return typeof condition === 'string' ? condition === 'always' : condition.word === word;
}
