import test from 'ava';
import * as fc from 'fast-check';
import { type ActorId, makeActor } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import { joinBytes, objectLength, versionFingerprint } from '../../../../cluster/versioning/encoded.js';
import { firstExpiryMs, withoutExpired } from '../../../../cluster/versioning/expired.js';
import { encodeCounter } from '../../../../cluster/versioning/format-10/counter.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { isLive, join, type Sibling } from '../../../../cluster/versioning/object.js';
import { anyObjects, inOrder, reachableObject } from './objects.js';

const NOW_MS = 500;
const ACTOR: ActorId = makeActor(Buffer.from('0000000000aa', 'hex'), 0);
const OTHER: ActorId = makeActor(Buffer.from('0000000000bb', 'hex'), 0);

function objectOf(...siblings: readonly Omit<Sibling, 'tombstone'>[]): Buffer {
  return encodeObject({
    clock: new Map(siblings.map(({ dot }) => [dot.actor, dot.counter])),
    siblings: siblings.map((sibling) => ({ ...sibling, tombstone: false })),
  });
}

test('withoutExpired drops expired values but keeps dots, clock, expiry and fingerprint', async (t) => {
  await fc.assert(
    fc.property(reachableObject, fc.constantFrom(Buffer.alloc(0), Buffer.from('tail')), (object, tail) => {
      const before = Buffer.concat([encodeObject(object), tail]);
      const after = withoutExpired(before, NOW_MS);
      const { clock, siblings } = decodeObject(after);
      t.is(objectError(after.subarray(0, objectLength(after))), undefined);
      t.is(versionFingerprint(after), versionFingerprint(before));
      t.deepEqual(inOrder(clock), inOrder(object.clock));
      t.is(siblings.length, object.siblings.length);
      for (const [i, sibling] of object.siblings.entries()) {
        const isGone = !sibling.tombstone && !isLive(sibling, NOW_MS);
        const left = { dot: sibling.dot, tombstone: true, expiryMs: sibling.expiryMs, value: Buffer.alloc(0) };
        t.deepEqual(siblings[i], isGone ? left : sibling);
      }
      t.is(withoutExpired(after, NOW_MS), after, 'nothing more has expired');
    }),
  );
});

test('dropping expired values commutes with merging', async (t) => {
  await fc.assert(
    fc.property(anyObjects(2), ([a, b]) => {
      if (a === undefined || b === undefined) return;
      const late = 1_000;
      const after = withoutExpired(encodeObject(join(a, b)), late);
      const before = joinBytes(withoutExpired(encodeObject(a), late), withoutExpired(encodeObject(b), late));
      t.deepEqual(before, after);
    }),
  );
});

test('a replica with a fast clock cannot remove a value that is still live on another', (t) => {
  const value = objectOf({ dot: { actor: ACTOR, counter: 1 }, expiryMs: NOW_MS, value: Buffer.from('v') });
  const early = withoutExpired(value, NOW_MS);
  t.not(early, value);
  t.is(joinBytes(value, early), value);
  t.is(joinBytes(early, value), value);
});

test('an expired counter is kept while a live counter sibling may merge with it', (t) => {
  const counted = encodeCounter({
    epoch: { actor: ACTOR, counter: 1 },
    scale: 0,
    base: 0n,
    totals: new Map([[ACTOR, { added: 5n, subtracted: 0n }]]),
    expirySetAt: 1,
  });
  const expired = { dot: { actor: ACTOR, counter: 2 }, kind: COUNTER, expiryMs: 10, value: counted };
  const live = { dot: { actor: OTHER, counter: 1 }, kind: COUNTER, expiryMs: 0, value: counted };
  const both = objectOf(expired, live);
  t.is(withoutExpired(both, NOW_MS), both);
  t.deepEqual(decodeObject(withoutExpired(objectOf(expired), NOW_MS)).siblings[0]?.value, Buffer.alloc(0));
});

test('firstExpiryMs ignores values that were already dropped', (t) => {
  const [a, b] = [
    { dot: { actor: ACTOR, counter: 9 }, expiryMs: 700, value: Buffer.from('a') },
    { dot: { actor: OTHER, counter: 8 }, expiryMs: 300, value: Buffer.from('b') },
  ];
  t.is(firstExpiryMs(objectOf({ ...a, expiryMs: 0 })), 0);
  t.is(firstExpiryMs(objectOf(a, b)), 300);
  t.is(firstExpiryMs(withoutExpired(objectOf(a, b), NOW_MS)), 700);
});
