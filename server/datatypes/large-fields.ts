/**
 * A pseudo-command that returns fields of a large hash together with their dots.
 *
 * ```
 *   request:   " fields" | the most fields to return, or empty if they are named | names …
 *   response:  a collection (`cluster/versioning/collection.ts`), which begins with 0, or one byte of `NO_FIELDS`
 * ```
 */

import { binaryText } from '../../cluster/bytes/short-bytes.js';
import type { KeyCommand, KeyContext, Need } from '../../cluster/collections/key-command.js';
import type { LiveValue } from '../../cluster/collections/live-value.js';
import { decodeCollection, type Element, encodeCollection } from '../../cluster/versioning/collection.js';
import { HASH, Keyed } from './keyed.js';

export const LARGE_FIELDS = ' fields';

/** By their byte, from 1. `not large` also stands for a value of another type. */
const NO_FIELDS = ['not large', 'missing', 'too many'] as const;
type NoFields = (typeof NO_FIELDS)[number];

/** Requests the named fields, or all fields unless there are more than the given number. */
export function fieldsRequest(wanted: readonly string[] | number): Buffer[] {
  const words = typeof wanted === 'number' ? [`${wanted}`] : ['', ...wanted];
  return [LARGE_FIELDS, ...words].map((word) => Buffer.from(word, 'latin1'));
}

/** The values are slices of the response. */
export function decodeFields(response: Buffer): readonly Element[] | NoFields {
  return response[0] === 0 ? decodeCollection(response).elements : (NO_FIELDS[response[0] - 1] ?? 'not large');
}

export function fieldsCommand(args: readonly Buffer[], bytes: Buffer): KeyCommand {
  const [, limit, ...rest] = args.map((arg) => binaryText(arg));
  const names = limit === '' ? rest : undefined;
  const need: Need = names === undefined ? { kind: 'any' } : { kind: 'names', names, isLookup: false };
  const run = (live: LiveValue | undefined, { isManyRows }: KeyContext): Buffer => {
    const hash = live?.value;
    // The leader drops a header without fields, although a plain read may still find it.
    if (hash instanceof Keyed && hash.size === 0) return refusal('missing');
    if (!isManyRows || !(hash instanceof Keyed)) return refusal('not large');
    if (names === undefined && !(hash.size <= Number(limit))) return refusal('too many');
    const elements = names?.flatMap((name) => hash.byName.get(name) ?? []) ?? [...hash.each()];
    const clock = new Map(elements.map(({ dot }) => [dot.actor, dot.counter]));
    return encodeCollection({ type: 'hash', clock, elements });
  };
  const visitsAll = names === undefined;
  return { bytes, argumentCount: args.length, type: HASH, merges: false, visitsAll, need: () => need, run };
}

function refusal(reason: NoFields): Buffer {
  return Buffer.of(NO_FIELDS.indexOf(reason) + 1);
}
