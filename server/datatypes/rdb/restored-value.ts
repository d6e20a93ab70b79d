/**
 * Decodes `RESTORE` payloads in two passes, one to validate and one to yield elements, so that a large value is never
 * held in memory as objects.
 */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../cluster/versioning/collection.js';
import { readStream, streamVersion } from '../../types/stream/rdb-reader.js';
import { newElement } from '../new-element.js';
import { NameSet } from './name-set.js';
import { stripFooterInSteps } from './payload.js';
import { RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';
import { type PayloadError, payloadErrorOf, readForm } from './value-payload.js';
import { partsOf, typeOf, ValueValidator } from './value-types.js';

/** Number of elements validated between yields. */
const ELEMENTS_PER_STEP = 1_000;

export type RestoredValue =
  | { readonly type: 'string'; readonly text: Buffer }
  | {
      readonly type: CollectionType;
      /** Number of elements, including expired ones and duplicates. */
      readonly count: number;
      /** Whether every field of the hash has expired. */
      readonly isExpired: boolean;
      /** Yields the unexpired elements. List elements are unnamed until they are written. */
      each(): Iterable<Element>;
    };

/**
 * Validates a payload and returns its value as of `nowMs`. Strings are limited to `stringBytesMax`. The result refers
 * to `payload`, which must not be modified.
 */
export function* decodeForRestore(
  payload: Buffer,
  stringBytesMax: number,
  nowMs: number,
): Work<RestoredValue | PayloadError> {
  const body = yield* stripFooterInSteps(payload);
  if (body === undefined) return 'footer';
  const reader = new RdbReader(body.bytes, stringBytesMax);
  try {
    const form = readForm(reader, body.version);
    return typeof form === 'string' ? form : yield* validate(reader, form, nowMs);
  } catch (error) {
    return payloadErrorOf(error);
  }
}

function* validate(reader: RdbReader, form: ValueForm, nowMs: number): Work<RestoredValue> {
  const type = typeOf(form);
  if (type === 'string') return { type, text: reader.string() };
  if (type === 'stream') {
    const stream = yield* readStream(reader, streamVersion(form));
    return { type, count: stream.size, isExpired: false, each: () => stream.each() };
  }
  const bytes = reader.bytes.subarray(reader.at);
  const check = new ValueValidator(type);
  let isExpired = true;
  let count = 0;
  let pausedAt = 0;
  for (const { words, expiriesMs } of partsOf(reader, form)) {
    check.add(words);
    isExpired &&= expiriesMs?.every((expiryMs) => !isLive(expiryMs, nowMs)) === true;
    count += type === 'list' || type === 'set' ? words.length : words.length / 2;
    if (count - pausedAt < ELEMENTS_PER_STEP) continue;
    pausedAt = count;
    yield;
  }
  check.end();
  return { type, count, isExpired, each: () => elementsIn(new RdbReader(bytes), form, nowMs) };
}

function* elementsIn(reader: RdbReader, form: ValueForm, nowMs: number): Generator<Element, void> {
  const type = typeOf(form);
  const members = new NameSet();
  for (const { words, expiriesMs } of partsOf(reader, form)) {
    if (type === 'list') for (const value of words) yield newElement('', value);
    else if (type === 'set') {
      for (const name of words) if (members.add(name)) yield newElement(name.toString('latin1'));
    } else {
      for (let at = 0; at < words.length; at += 2) {
        const expiryMs = expiriesMs?.[at / 2] ?? 0;
        if (isLive(expiryMs, nowMs)) yield newElement(words[at].toString('latin1'), words[at + 1], expiryMs);
      }
    }
  }
}

function isLive(expiryMs: number, nowMs: number): boolean {
  return expiryMs === 0 || expiryMs > nowMs;
}
