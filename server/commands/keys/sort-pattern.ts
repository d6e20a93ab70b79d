/** Resolves the `BY` and `GET` patterns of `SORT`, which map an element to a key or hash field. */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { STRING } from '../../datatypes/key-type.js';
import { HASH } from '../../datatypes/keyed.js';
import { fieldCommands } from '../../types/hash/commands/hset-hget-hdel.js';
import { CommandError } from '../command-error.js';
import { bulkIn, callAll, functionOf, isEmptyReply, SHARED_READ } from '../function-call.js';
import { readRows } from '../key-access.js';
import { type CompleteKey, decodeAs, mergedKey } from '../merged-key.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';

/** A parsed `prefix*suffix[->field]` pattern. */
interface Pattern {
  readonly prefix: string;
  readonly suffix: string;
  readonly field: string | undefined;
}

const ELEMENT_ITSELF = '#';
/** Separates the key from the hash field. */
const ARROW = '->';
const HGET = functionOf(fieldCommands, 'hget');
const LOOKUP_BATCH_SIZE = 1_000;

type Found = readonly (string | undefined)[];

/**
 * Returns a flat list with the value of every pattern for each element, as binary strings. Missing values are
 * undefined.
 */
export function* lookUp(
  server: Server,
  keys: Keys,
  db: number,
  elements: readonly string[],
  patterns: readonly Buffer[],
): Steps<Found> {
  const texts = patterns.map((bytes) => bytes.toString('latin1'));
  const values: (string | undefined)[] = [];
  // A transaction restarts when it needs more keys, so request them all in one batch.
  const size = keys.missing === undefined ? LOOKUP_BATCH_SIZE : elements.length;
  for (let at = 0; at < elements.length; at += size) {
    const found = yield* lookUpBatch(server, keys, db, elements.slice(at, at + size), texts);
    for (const value of found) values.push(value);
    yield;
  }
  return values;
}

function* lookUpBatch(
  server: Server,
  keys: Keys,
  db: number,
  elements: readonly string[],
  texts: readonly string[],
): Steps<Found> {
  const patterns = texts.map(patternOf);
  const values: (string | undefined)[] = [];
  const wanted: { readonly address: Address; readonly index: number; readonly field: string | undefined }[] = [];
  for (const element of elements) {
    for (const [at, pattern] of patterns.entries()) {
      if (pattern !== undefined) {
        const address = keys.addressOf(db, Buffer.from(pattern.prefix + element + pattern.suffix, 'latin1'));
        wanted.push({ address, index: values.length, field: pattern.field });
      }
      values.push(texts[at] === ELEMENT_ITSELF ? element : undefined);
    }
  }
  const inLarge: typeof wanted = [];
  const addresses = wanted.map(({ address }) => address);
  yield* readRows(keys, addresses, (at, object) => {
    const { address, index, field } = wanted[at];
    const key = mergedKey(server, address, object, keys.nowMs());
    if (key.isLarge && field !== undefined) inLarge.push(wanted[at]);
    else {
      values[index] = key.isLarge ? undefined : valueIn(key, field);
      server.statistics.countLookup(values[index] !== undefined);
    }
    return true;
  });
  const calls = inLarge.map(({ address, field = '' }) => [address, [HGET, field]] as const);
  for (const [at, reply] of (yield* callAll(keys, calls, 2, SHARED_READ)).entries()) {
    if (reply instanceof CommandError && reply.failure !== undefined) throw reply;
    const value = reply instanceof CommandError || isEmptyReply(reply) ? undefined : binaryText(bulkIn(reply));
    server.statistics.countLookup(value !== undefined);
    values[inLarge[at].index] = value;
  }
  return values;
}

/** Returns undefined if the pattern has no `*` and therefore names no key. */
function patternOf(text: string): Pattern | undefined {
  const star = text.indexOf('*');
  if (star < 0) return undefined;
  const [prefix, rest] = [text.slice(0, star), text.slice(star + 1)];
  const arrow = rest.indexOf(ARROW);
  const field = arrow < 0 ? '' : rest.slice(arrow + ARROW.length);
  return field === '' ? { prefix, suffix: rest, field: undefined } : { prefix, suffix: rest.slice(0, arrow), field };
}

/** Keys of other types count as missing. */
function valueIn(key: CompleteKey, field: string | undefined): string | undefined {
  const value = field === undefined ? decodeAs(key, STRING)?.value : decodeAs(key, HASH)?.get(field);
  return value?.toString('latin1');
}
