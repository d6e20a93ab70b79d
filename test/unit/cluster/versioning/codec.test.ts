import test from 'ava';
import * as fc from 'fast-check';
import { readU64, writeU64 } from '../../../../cluster/bytes/words.js';
import {
  decodeClock,
  decodeObject,
  encodeClock,
  encodeObject,
  FLAG_TOMBSTONE,
  OBJECT_HEADER_BYTES,
  objectError,
} from '../../../../cluster/versioning/codec.js';
import { join } from '../../../../cluster/versioning/object.js';
import { ACTORS, anyClock, anyCounter, anyObjects, anyWellFormed, inOrder, siblingOf } from './objects.js';

const RUNS = { numRuns: 400 };

test('an object survives being encoded and decoded', async (t) => {
  await fc.assert(
    fc.property(anyWellFormed, (object) => {
      const bytes = encodeObject(object);
      t.is(objectError(bytes), undefined);
      const decoded = decodeObject(bytes);
      t.deepEqual(decoded.siblings, object.siblings);
      t.deepEqual(inOrder(decoded.clock), inOrder(object.clock));
    }),
    RUNS,
  );
  t.pass();
});

test('the encoding does not depend on the insertion order of clock entries', async (t) => {
  await fc.assert(
    fc.property(anyObjects(2), ([a, b]) => {
      if (a === undefined || b === undefined) return;
      t.deepEqual(encodeObject(join(a, b)), encodeObject(join(b, a)));
      const reversed = { clock: new Map([...a.clock].reverse()), siblings: a.siblings };
      t.deepEqual(encodeObject(reversed), encodeObject(a));
    }),
    RUNS,
  );
  t.pass();
});

test('well-formed bytes are canonical: they re-encode unchanged', async (t) => {
  const flipped = fc.tuple(anyWellFormed, fc.nat(), fc.integer({ min: 1, max: 255 })).map(([object, at, mask]) => {
    const bytes = encodeObject(object);
    const index = at % bytes.length;
    bytes[index] = bytes.readUInt8(index) ^ mask;
    return bytes;
  });
  await fc.assert(
    fc.property(flipped, (bytes) => {
      if (objectError(bytes) === undefined) t.deepEqual(encodeObject(decodeObject(bytes)), bytes);
    }),
    { numRuns: 4_000 },
  );
  t.pass();
});

test('a truncated object, or one with trailing bytes, is rejected with a reason', async (t) => {
  await fc.assert(
    fc.property(anyWellFormed, (object) => {
      const bytes = encodeObject(object);
      for (let length = 0; length < bytes.length; length++) {
        t.is(typeof objectError(bytes.subarray(0, length)), 'string', `cut at ${length}`);
      }
      t.is(objectError(Buffer.concat([bytes, Buffer.alloc(1)])), 'trailing bytes after the object');
    }),
    RUNS,
  );
  t.pass();
});

test('random bytes never throw', async (t) => {
  const random = fc.oneof(
    fc.uint8Array({ maxLength: 120 }),
    fc.uint8Array({ minLength: 4, maxLength: 120 }).map((bytes) => {
      bytes[0] = 1;
      bytes[1] = (bytes[1] ?? 0) % 4;
      bytes[2] = (bytes[2] ?? 0) % 4;
      bytes[3] = 0;
      return bytes;
    }),
  );
  await fc.assert(
    fc.property(random, (bytes) => {
      const error = objectError(Buffer.from(bytes));
      if (error === undefined) t.deepEqual(encodeObject(decodeObject(Buffer.from(bytes))), Buffer.from(bytes));
    }),
    { numRuns: 4_000 },
  );
  t.pass();
});

test('siblings or clock entries out of order are refused', (t) => {
  const [first, second] = ACTORS;
  if (first === undefined || second === undefined) return t.fail();
  const clock = new Map([
    [first, 9],
    [second, 9],
  ]);
  const older = siblingOf({ actor: first, counter: 7 });
  const newer = siblingOf({ actor: second, counter: 8 });
  t.is(objectError(encodeObject({ clock, siblings: [newer, older] })), undefined);
  t.is(objectError(encodeObject({ clock, siblings: [older, newer] })), 'siblings are out of order');
  t.is(objectError(encodeObject({ clock, siblings: [older, older] })), 'siblings are out of order');
  const bytes = encodeObject({ clock, siblings: [] });
  bytes.copyWithin(OBJECT_HEADER_BYTES + 16, OBJECT_HEADER_BYTES, OBJECT_HEADER_BYTES + 16);
  t.is(objectError(bytes), 'clock is out of order');
});

test('a sibling not covered by the object clock is rejected, because merges would diverge', (t) => {
  const [first] = ACTORS;
  if (first === undefined) return t.fail();
  const siblings = [siblingOf({ actor: first, counter: 7 })];
  t.is(typeof objectError(encodeObject({ clock: new Map(), siblings })), 'string');
  t.is(typeof objectError(encodeObject({ clock: new Map([[first, 6]]), siblings })), 'string');
  t.is(objectError(encodeObject({ clock: new Map([[first, 7]]), siblings })), undefined);
});

test('an out-of-range counter or expiry, or an invalid flag, is rejected', (t) => {
  const [actor] = ACTORS;
  if (actor === undefined) return t.fail();
  const bytes = encodeObject({ clock: new Map([[actor, 7]]), siblings: [siblingOf({ actor, counter: 7 })] });
  const siblingAt = OBJECT_HEADER_BYTES + 16;
  for (const at of [OBJECT_HEADER_BYTES + 8, siblingAt + 17]) {
    const unsafe = Buffer.from(bytes);
    unsafe.fill(0xff, at, at + 8);
    t.is(typeof objectError(unsafe), 'string');
  }
  const flagged = Buffer.from(bytes);
  flagged[siblingAt + 16] = FLAG_TOMBSTONE | 2;
  t.is(typeof objectError(flagged), 'string');
});

test('an object with more clock entries or siblings than its header can count is never encoded', (t) => {
  const clock = new Map(
    Array.from({ length: 256 }, (_, i) => [`${i.toString(16).padStart(16, '0')}` as (typeof ACTORS)[number], 1]),
  );
  t.throws(() => encodeObject({ clock, siblings: [] }).length);
});

test('64-bit numbers survive up to the greatest safe integer', async (t) => {
  const bytes = Buffer.alloc(8);
  await fc.assert(
    fc.property(anyCounter, (counter) => {
      writeU64(bytes, 0, counter);
      t.is(readU64(bytes, 0), counter);
      t.is(bytes.readBigUInt64LE(), BigInt(counter));
    }),
    RUNS,
  );
});

test('a version vector round-trips, and is rejected if truncated or extended', async (t) => {
  await fc.assert(
    fc.property(anyClock, (clock) => {
      const bytes = encodeClock(clock);
      t.deepEqual(inOrder(decodeClock(bytes)), inOrder(clock));
      for (let length = 0; length < bytes.length; length++) t.is(decodeClock(bytes.subarray(0, length)), undefined);
      t.is(decodeClock(Buffer.concat([bytes, Buffer.alloc(1)])), undefined);
    }),
    RUNS,
  );
});

test('decoding random bytes as a version vector never throws', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      const clock = decodeClock(Buffer.from(bytes));
      if (clock !== undefined) t.true(clock.size <= 3);
    }),
    { numRuns: 1_000 },
  );
  t.pass();
});
