import test from 'ava';
import * as fc from 'fast-check';
import { decodeObject, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import { joinBytes, objectLength } from '../../../../cluster/versioning/encoded.js';
import { isFlushed, survivorsOf } from '../../../../cluster/versioning/flushed.js';
import type { VersionedObject } from '../../../../cluster/versioning/object.js';
import { anyCounter, anyWellFormed, reachableStates } from './objects.js';

const TRAILER = Buffer.from('12345678');

/** Reference model: keeps the siblings above the watermark, or returns undefined if there are none. */
function model({ clock, siblings }: VersionedObject, upTo: number): VersionedObject | undefined {
  const left = siblings.filter(({ dot }) => dot.counter > upTo);
  return left.length === 0 ? undefined : { clock, siblings: left };
}

function bytesOf(object: VersionedObject | undefined): Buffer | undefined {
  return object && encodeObject(object);
}

function joined(a: Buffer | undefined, b: Buffer | undefined): Buffer | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const join = joinBytes(a, b);
  return join.subarray(0, objectLength(join));
}

/** Watermarks that fall between an object's counters or exactly on one. */
const anyUpTo = fc.oneof(anyCounter, fc.integer({ min: 1, max: 80 }));

test('a flush keeps the siblings above its watermark, the clock and the trailer', async (t) => {
  await fc.assert(
    fc.property(anyWellFormed, anyUpTo, (object, upTo) => {
      if (object.siblings.length === 0) return;
      const bytes = Buffer.concat([encodeObject(object), TRAILER]);
      const expected = bytesOf(model(object, upTo));
      const left = survivorsOf(bytes, upTo);
      t.is(isFlushed(bytes, upTo), expected === undefined);
      t.deepEqual(left, expected && Buffer.concat([expected, TRAILER]));
      if (expected?.length === bytes.length - TRAILER.length) t.is(left, bytes, 'no copy if all siblings survive');
      if (expected !== undefined) t.is(objectError(expected), undefined);
    }),
    { numRuns: 1_000 },
  );
  t.pass();
});

test('flushing commutes with merging', async (t) => {
  await fc.assert(
    fc.property(reachableStates, fc.nat(), fc.nat(), fc.nat(), (states, one, other, at) => {
      const objects = states.flatMap(({ object }) => (object === undefined ? [] : [object]));
      const a = objects[one % Math.max(1, objects.length)];
      const b = objects[other % Math.max(1, objects.length)];
      if (a === undefined || b === undefined) return;
      const counters = [...new Set([...a.clock.values(), ...b.clock.values()])].sort((x, y) => x - y);
      const upTo = counters[at % counters.length] ?? 0;
      const flush = (bytes: Buffer | undefined): Buffer | undefined => bytes && survivorsOf(bytes, upTo);
      const mergedFirst = flush(joined(encodeObject(a), encodeObject(b)));
      const both = joined(flush(encodeObject(a)), flush(encodeObject(b)));
      t.deepEqual(decoded(both)?.siblings, decoded(mergedFirst)?.siblings);
      const here = flush(joined(flush(encodeObject(a)), encodeObject(b)));
      t.deepEqual(decoded(here)?.siblings, decoded(mergedFirst)?.siblings);
      t.deepEqual(flush(both), both, 'flushing is idempotent');
    }),
    { numRuns: 1_500 },
  );
  t.pass();
});

test('the newest sibling of every reachable object has the highest counter in its clock', async (t) => {
  await fc.assert(
    fc.property(reachableStates, (states) => {
      for (const { object } of states) {
        if (object !== undefined) t.is(object.siblings[0]?.dot.counter, Math.max(...object.clock.values()));
      }
    }),
    { numRuns: 500 },
  );
  t.pass();
});

function decoded(bytes: Buffer | undefined): VersionedObject | undefined {
  return bytes && decodeObject(bytes);
}
