/** The patterns of `SORT`: which key, or field of a hash, belongs to an element. */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { newestKind } from '../../../cluster/versioning/encoded.js';
import { LARGE } from '../../../cluster/versioning/kinds.js';
import { STRING } from '../../datatypes/key-type.js';
import { HASH } from '../../datatypes/keyed.js';
import { CommandError } from '../command-error.js';
import { bulkIn, callAll, functionOf, isEmptyReply, SHARED_READ } from '../function-call.js';
import { hashCommands } from '../hashes/hashes.js';
import { opened, readRows } from '../key-access.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';

/** What stands before and behind the `*`, and perhaps a field. */
interface Pattern {
  readonly before: string;
  readonly behind: string;
  readonly field: string | undefined;
}

const ELEMENT_ITSELF = '#';
/** Between a key and its field, if something follows. */
const ARROW = '->';
const HGET = functionOf(hashCommands, 'hget');
/** How many elements are looked up together. */
const ELEMENTS_AT_ONCE = 1_000;

type Found = readonly (string | undefined)[];

/** For each element in turn, the values of all patterns. Undefined: there is none. All are binary strings. */
export function* lookUp(
  server: Server,
  keys: Keys,
  db: number,
  elements: readonly string[],
  patterns: readonly Buffer[],
): Steps<Found> {
  const texts = patterns.map((bytes) => bytes.toString('latin1'));
  const values: (string | undefined)[] = [];
  // A transaction begins anew with the keys that it lacks: it should hear of all.
  const size = keys.missing === undefined ? ELEMENTS_AT_ONCE : elements.length;
  for (let at = 0; at < elements.length; at += size) {
    const found = yield* lookUpSome(server, keys, db, elements.slice(at, at + size), texts);
    for (const value of found) values.push(value);
    yield;
  }
  return values;
}

function* lookUpSome(
  server: Server,
  keys: Keys,
  db: number,
  elements: readonly string[],
  texts: readonly string[],
): Steps<Found> {
  const patterns = texts.map(patternOf);
  const values: (string | undefined)[] = [];
  const wanted: { readonly address: Address; readonly place: number; readonly field: string | undefined }[] = [];
  for (const element of elements) {
    for (const [at, pattern] of patterns.entries()) {
      if (pattern !== undefined) {
        const address = keys.addressOf(db, Buffer.from(pattern.before + element + pattern.behind, 'latin1'));
        wanted.push({ address, place: values.length, field: pattern.field });
      }
      values.push(texts[at] === ELEMENT_ITSELF ? element : undefined);
    }
  }
  const inLarge: typeof wanted = [];
  const addresses = wanted.map(({ address }) => address);
  yield* readRows(keys, addresses, (at, object) => {
    const { address, place, field } = wanted[at];
    if (object !== undefined && newestKind(object) === LARGE && field !== undefined) inLarge.push(wanted[at]);
    else values[place] = valueIn(server, address, object, field);
    return true;
  });
  const calls = inLarge.map(({ address, field = '' }) => [address, [HGET, field]] as const);
  for (const [at, reply] of (yield* callAll(keys, calls, 2, SHARED_READ)).entries()) {
    if (reply instanceof CommandError && reply.failure !== undefined) throw reply;
    const value = reply instanceof CommandError || isEmptyReply(reply) ? undefined : binaryText(bulkIn(reply));
    server.statistics.countLookup(value !== undefined);
    values[inLarge[at].place] = value;
  }
  return values;
}

/** Undefined: it has no `*`, and so no key. */
function patternOf(text: string): Pattern | undefined {
  const star = text.indexOf('*');
  if (star < 0) return undefined;
  const [before, rest] = [text.slice(0, star), text.slice(star + 1)];
  const arrow = rest.indexOf(ARROW);
  const field = arrow < 0 ? '' : rest.slice(arrow + ARROW.length);
  return field === '' ? { before, behind: rest, field: undefined } : { before, behind: rest.slice(0, arrow), field };
}

/** Keys of other types count as missing. */
function valueIn(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  field: string | undefined,
): string | undefined {
  const value =
    field === undefined
      ? opened(server, address, object, STRING)?.value
      : opened(server, address, object, HASH)?.get(field);
  server.statistics.countLookup(value !== undefined);
  return value?.toString('latin1');
}
