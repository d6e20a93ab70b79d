/** Large collections are encoded to and decoded from `DUMP` payloads incrementally. */

import test from 'ava';
import type { Work } from '../../../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../../../cluster/versioning/collection.js';
import { newElement } from '../../../../../server/datatypes/new-element.js';
import { decodeForRestore } from '../../../../../server/datatypes/rdb/restored-value.js';
import { versionedPayload } from '../../../../../server/datatypes/rdb/value-payload.js';
import { ITEMS_PER_STEP } from '../../../../../server/datatypes/work.js';
import { idOf } from '../../../../../server/types/stream/id.js';
import { streamPayload } from '../../../../../server/types/stream/rdb.js';
import { streamOf } from '../../../../../server/types/stream/rdb-reader.js';

const COUNT = 5 * ITEMS_PER_STEP;
const BYTES_MAX = 1024 * 1024;

function finish<T>(work: Work<T>): { readonly result: T; readonly pauses: number } {
  for (let pauses = 0; ; pauses++) {
    const { done, value } = work.next();
    if (done === true) return { result: value, pauses };
  }
}

function* elementsPayload(type: CollectionType, elements: Iterable<Element>): Work<readonly Buffer[]> {
  const all = [...elements];
  return (yield* versionedPayload(type, { each: () => all }, 10, 0)).pieces;
}

function* fields(count = COUNT): Generator<Element, void> {
  for (let at = 0; at < count; at++) yield newElement(at % 2 === 0 ? `${at}` : `field${at}`, Buffer.from(`${-at}.5`));
}

test('each encoding step consumes a bounded number of elements', (t) => {
  let taken = 0;
  function* counted(): Generator<Element, void> {
    for (const element of fields()) {
      taken++;
      yield element;
    }
  }
  const work = versionedPayload('hash', { each: counted }, 10, 0);
  for (let before = 0; work.next().done !== true; before = taken) t.true(taken - before <= ITEMS_PER_STEP);
  t.is(taken, 2 * COUNT);
});

test('encoding a few large elements also takes several steps', (t) => {
  const long = Array.from({ length: 8 }, () => newElement('', Buffer.alloc(BYTES_MAX)));
  t.true(finish(elementsPayload('list', long)).pauses >= long.length);
});

test('a large payload is validated in steps and yields its elements one by one', (t) => {
  const payload = Buffer.concat(finish(elementsPayload('hash', fields())).result);
  const { result, pauses } = finish(decodeForRestore(payload, BYTES_MAX, 0));
  t.true(pauses >= COUNT / ITEMS_PER_STEP);
  if (typeof result === 'string' || result.type === 'string') return t.fail('expected a collection');
  const shown = (elements: Iterable<Element>): string => Array.from(elements, (e) => `${e.name}=${e.value}`).join();
  t.is(shown(result.each()), shown(fields()));
});

test('a duplicate field at the end of a large payload is rejected', (t) => {
  const payload = Buffer.concat(finish(elementsPayload('hash', [...fields(), ...fields(1)])).result);
  t.is(finish(decodeForRestore(payload, BYTES_MAX, 0)).result, 'data');
});

test('duplicate members in a set payload are deduplicated', (t) => {
  const payload = Buffer.concat(finish(elementsPayload('set', [...fields(), ...fields(3)])).result);
  const { result } = finish(decodeForRestore(payload, BYTES_MAX, 0));
  t.is(typeof result === 'object' && result.type === 'set' && [...result.each()].length, COUNT);
});

test('a long stream is written and read in steps', (t) => {
  const stream = streamOf([]);
  for (let at = 1; at <= COUNT; at++) stream.add(idOf(BigInt(at), 0n), [Buffer.from('field'), Buffer.from(`${at}`)]);
  const written = finish(streamPayload(stream));
  const payload = Buffer.concat(written.result);
  const { result, pauses } = finish(decodeForRestore(payload, BYTES_MAX, 0));
  t.true(Math.min(written.pauses, pauses) >= COUNT / ITEMS_PER_STEP);
  if (typeof result === 'string' || result.type === 'string') return t.fail('expected a collection');
  t.true(Buffer.concat(finish(streamPayload(streamOf(result.each()))).result).equals(payload));
});
