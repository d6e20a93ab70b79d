/** What `RESTORE` writes. A payload is read twice, to check it and to give its elements. So a long one is never in memory as objects. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../cluster/versioning/collection.js';
import { newElement } from '../new-element.js';
import { NameSet } from './name-set.js';
import { unsealing } from './payload.js';
import { RdbReader } from './rdb-reader.js';
import { readingStream, streamVersion } from './stream-value.js';
import type { ValueForm } from './value-form.js';
import { faultOf, formIn, type PayloadFault } from './value-payload.js';
import { partsOf, typeOf, WordCheck } from './value-types.js';

/** How many elements are checked before others have their turn. */
const CHECKED_A_STEP = 1_000;

export type RestoredValue =
  | { readonly type: 'string'; readonly text: Buffer }
  | {
      readonly type: CollectionType;
      /** Of its elements, with those that have expired or are there twice. */
      readonly count: number;
      /** Whether all its fields have expired. */
      readonly isOver: boolean;
      /** Without fields that have expired. Those of lists get their names when they are written. */
      each(): Iterable<Element>;
    };

/** The value of a payload at `nowMs`, if none of its strings has more than `stringBytesMax` bytes. The payload must not change. */
export function* restoring(payload: Buffer, stringBytesMax: number, nowMs: number): Work<RestoredValue | PayloadFault> {
  const body = yield* unsealing(payload);
  if (body === undefined) return 'footer';
  const reader = new RdbReader(body.bytes, stringBytesMax);
  try {
    const form = formIn(reader, body.version);
    return typeof form === 'string' ? form : yield* checked(reader, form, nowMs);
  } catch (error) {
    return faultOf(error);
  }
}

function* checked(reader: RdbReader, form: ValueForm, nowMs: number): Work<RestoredValue> {
  const type = typeOf(form);
  if (type === 'string') return { type, text: reader.string() };
  if (type === 'stream') {
    const stream = yield* readingStream(reader, streamVersion(form));
    return { type, count: stream.size, isOver: false, each: () => stream.each() };
  }
  const bytes = reader.bytes.subarray(reader.at);
  const check = new WordCheck(type);
  let isOver = true;
  let count = 0;
  let pausedAt = 0;
  for (const { words, expiriesMs } of partsOf(reader, form)) {
    check.take(words);
    isOver &&= expiriesMs?.every((expiryMs) => !lives(expiryMs, nowMs)) === true;
    count += type === 'list' || type === 'set' ? words.length : words.length / 2;
    if (count - pausedAt < CHECKED_A_STEP) continue;
    pausedAt = count;
    yield;
  }
  check.end();
  return { type, count, isOver, each: () => elementsIn(new RdbReader(bytes), form, nowMs) };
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
        if (lives(expiryMs, nowMs)) yield newElement(words[at].toString('latin1'), words[at + 1], expiryMs);
      }
    }
  }
}

function lives(expiryMs: number, nowMs: number): boolean {
  return expiryMs === 0 || expiryMs > nowMs;
}
