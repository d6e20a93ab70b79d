import test from 'ava';
import * as fc from 'fast-check';
import { actorBytes } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import {
  clockEntryCount,
  clockHasActor,
  encodeReplacing,
  highestCounter,
  joinBytes,
  newestLiveSibling,
  objectLength,
  sameObject,
  siblingCount,
  siblingsOffset,
  siblingValue,
  versionFingerprint,
} from '../../../../cluster/versioning/encoded.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { isLive, join, put, type Sibling, type VersionedObject } from '../../../../cluster/versioning/object.js';
import { ACTORS, anyObjects, anyWellFormed, anyWritten, reachableObject, reachableStates } from './objects.js';

const TAIL = Buffer.from('tail bytes');
const anyObject = fc.oneof(reachableObject, anyWellFormed);
const anyTail = fc.constantFrom(Buffer.alloc(0), TAIL, Buffer.alloc(8, 0xff));
const RUNS = { numRuns: 500 };

function withTail(object: VersionedObject, tail: Buffer): Buffer {
  return Buffer.concat([encodeObject(object), tail]);
}

function exact(bytes: Buffer): Buffer {
  return bytes.subarray(0, objectLength(bytes));
}

test('joinBytes matches the decoded merge and ignores trailing bytes', async (t) => {
  await fc.assert(
    fc.property(anyObjects(2), anyTail, anyTail, ([a, b], tailA, tailB) => {
      if (a === undefined || b === undefined) return;
      const joined = exact(joinBytes(withTail(a, tailA), withTail(b, tailB)));
      t.deepEqual(joined, encodeObject(join(a, b)));
      t.is(objectError(joined), undefined);
    }),
    { numRuns: 1_500 },
  );
  t.pass();
});

test('joinBytes returns an input buffer that already equals the result, preferring the local one', async (t) => {
  await fc.assert(
    fc.property(anyObjects(2), anyTail, ([a, b], tail) => {
      if (a === undefined || b === undefined) return;
      const local = withTail(a, tail);
      const incoming = encodeObject(b);
      const expected = encodeObject(join(a, b));
      const joined = joinBytes(local, incoming);
      if (expected.equals(encodeObject(a))) t.is(joined, local);
      else if (expected.equals(incoming)) t.is(joined, incoming);
      else t.true(joined !== local && joined !== incoming);
    }),
    RUNS,
  );
  t.pass();
});

test('encodeReplacing matches a put that supersedes all siblings', async (t) => {
  const current = fc.option(anyObject, { nil: undefined });
  await fc.assert(
    fc.property(current, anyTail, fc.constantFrom(...ACTORS), anyWritten, (object, tail, actor, written) => {
      const highest = Math.max(0, ...(object?.clock.values() ?? []));
      if (highest === Number.MAX_SAFE_INTEGER) return;
      const counter = highest + 1;
      const before = object === undefined ? undefined : withTail(object, tail);
      const bytes = encodeReplacing(before, actorBytes(actor), counter, written);
      const model = encodeObject(put(object, undefined, { dot: { actor, counter }, ...written }));
      t.deepEqual(bytes, model);
    }),
    RUNS,
  );
  t.pass();
});

test('the accessors on encoded bytes agree with the decoded object', async (t) => {
  await fc.assert(
    fc.property(anyObject, anyTail, (object, tail) => {
      const bytes = withTail(object, tail);
      t.is(objectLength(bytes), bytes.length - tail.length);
      t.is(siblingCount(bytes), object.siblings.length);
      t.is(clockEntryCount(bytes), object.clock.size);
      t.is(highestCounter(bytes), Math.max(0, ...object.clock.values()));
      for (const actor of ACTORS) t.is(clockHasActor(bytes, actorBytes(actor)), object.clock.has(actor));
      if (object.siblings.length > 0)
        t.deepEqual(siblingValue(bytes, siblingsOffset(bytes)), readValue(object.siblings[0]));
    }),
    RUNS,
  );
  t.pass();
});

test('the newest live sibling is the first that is neither deleted nor expired', async (t) => {
  await fc.assert(
    fc.property(anyObject, fc.integer({ min: 0, max: 12 }), anyTail, (object, nowMs, tail) => {
      const bytes = withTail(object, tail);
      const at = newestLiveSibling(bytes, nowMs);
      const expected = object.siblings.find((sibling) => isLive(sibling, nowMs));
      if (expected === undefined) return t.is(at, -1);
      return t.deepEqual(siblingValue(bytes, at), readValue(expected));
    }),
    RUNS,
  );
  t.pass();
});

test('sameObject compares canonical bytes and ignores trailing bytes', async (t) => {
  await fc.assert(
    fc.property(anyObjects(2), anyTail, anyTail, ([a, b], tailA, tailB) => {
      if (a === undefined || b === undefined) return;
      t.true(sameObject(withTail(a, tailA), withTail(a, tailB)));
      t.is(sameObject(withTail(a, tailA), withTail(b, tailB)), encodeObject(a).equals(encodeObject(b)));
    }),
    RUNS,
  );
  t.pass();
});

test('a fingerprint is the same for the same version and differs between the versions of a run', async (t) => {
  await fc.assert(
    fc.property(reachableStates, anyTail, (states, tail) => {
      const versions = new Map<number, Buffer>();
      for (const { object } of states) {
        if (object === undefined) continue;
        const bytes = withTail(object, tail);
        t.not(versionFingerprint(bytes), 0, 'zero stands for no object');
        const known = versions.get(versionFingerprint(bytes));
        t.true(known === undefined || sameObject(known, bytes));
        versions.set(versionFingerprint(bytes), bytes);
        t.is(versionFingerprint(encodeObject(decodeObject(bytes))), versionFingerprint(bytes));
      }
    }),
    RUNS,
  );
  t.pass();
});

/** Returns the value that clients see. For a counter this is its leading decimal text. */
function readValue(sibling: Sibling | undefined): Buffer | undefined {
  return sibling?.kind === COUNTER ? sibling.value.subarray(1, 1 + sibling.value.readUInt8(0)) : sibling?.value;
}
