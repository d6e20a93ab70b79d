import test from 'ava';
import * as fc from 'fast-check';
import {
  EXPIRE_IF_GREATER,
  EXPIRE_IF_LESS,
  EXPIRE_IF_NONE,
  EXPIRE_IF_SOME,
} from '../../../../cluster/updates/expire.js';
import { appendUpdate, GETDEL_UPDATE } from '../../../../cluster/updates/string-operations.js';
import { applyUpdate, type Update } from '../../../../cluster/updates/update.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject, type ObjectBytes } from '../../../../cluster/versioning/codec.js';
import { isLive, newerDotFirst, type Sibling, type VersionVector } from '../../../../cluster/versioning/object.js';
import { updateEnv } from './update-env.js';

const NOW_MS = 1_000_000;
const envOf = (newestDecides: boolean) => updateEnv(NOW_MS, { newestDecides });
const ACTORS = ['a', 'b', 'c'].map((digit) => digit.repeat(16) as ActorId);
const EMPTY_CONTEXT: VersionVector = new Map();

interface SiblingSpec {
  readonly value?: string;
  readonly expiryMs?: number;
  /** Higher is newer. */
  readonly counter?: number;
}

/**
 * Builds an object with one sibling per argument, each from a different actor. A sibling without a value is a
 * tombstone.
 */
function objectOf(...held: readonly SiblingSpec[]): ObjectBytes {
  const siblings = held
    .map(({ value, expiryMs = 0, counter }, i): Sibling => {
      const dot = { actor: ACTORS[i] ?? ('d'.repeat(16) as ActorId), counter: counter ?? 10 - i };
      return { dot, tombstone: value === undefined, expiryMs, value: Buffer.from(value ?? '') };
    })
    .sort((a, b) => newerDotFirst(a.dot, b.dot));
  return encodeObject({ clock: new Map(siblings.map(({ dot }) => [dot.actor, dot.counter])), siblings });
}

function set(overrides: Partial<Update & { kind: 'set' }> = {}): Update {
  const always = { condition: 'always', keepExpiry: false, expiryMs: 0, returnsPrevious: false } as const;
  return { kind: 'set', ...always, value: Buffer.from('new'), context: undefined, ...overrides };
}

function expire(condition: number, expiryMs: number): Update {
  return { kind: 'expire', condition, expiryMs };
}

function outcomeOf(object: ObjectBytes | null, change: Update) {
  const { applied, previous, written, context } = applyUpdate(object, change, envOf(false));
  return {
    applied,
    previous: previous?.toString(),
    context,
    written: written?.map(({ tombstone, expiryMs, value }) =>
      tombstone ? '†' : `${Buffer.from(value).toString()}${expiryMs === 0 ? '' : `@${expiryMs}`}`,
    ),
  };
}

const UNCHANGED = { written: undefined, context: undefined } as const;

test('an unconditional set writes its value and returns the newest previous one', (t) => {
  t.deepEqual(outcomeOf(null, set()), { applied: true, previous: undefined, written: ['new'], context: undefined });
  const object = objectOf({ value: 'newest' }, { value: 'older' });
  t.deepEqual(outcomeOf(object, set({ expiryMs: 7 })), {
    applied: true,
    previous: 'newest',
    written: ['new@7'],
    context: undefined,
  });
});

test('a set passes its context through', (t) => {
  t.is(outcomeOf(objectOf({ value: 'x' }), set({ context: EMPTY_CONTEXT })).context, EMPTY_CONTEXT);
});

test('NX sets only if no live value exists, ignoring tombstones and expired values', (t) => {
  const change = set({ condition: 'absent' });
  for (const absent of [null, objectOf({}), objectOf({ value: 'x', expiryMs: NOW_MS })]) {
    t.like(outcomeOf(absent, change), { applied: true, previous: undefined, written: ['new'] });
  }
  t.deepEqual(outcomeOf(objectOf({ value: 'x', expiryMs: NOW_MS + 1 }), change), {
    ...UNCHANGED,
    applied: false,
    previous: 'x',
  });
  // The newest sibling is a tombstone, but an older one is live.
  t.like(outcomeOf(objectOf({}, { value: 'alive' }), change), { applied: false, previous: 'alive' });
});

test('XX sets only if a live value exists', (t) => {
  const change = set({ condition: 'present' });
  for (const absent of [null, objectOf({}), objectOf({ value: 'x', expiryMs: NOW_MS })]) {
    t.deepEqual(outcomeOf(absent, change), { ...UNCHANGED, applied: false, previous: undefined });
  }
  t.like(outcomeOf(objectOf({}, { value: 'alive' }), change), {
    applied: true,
    previous: 'alive',
    written: ['new'],
  });
});

test('KEEPTTL keeps the expiry of the newest live value, if any', (t) => {
  const change = set({ keepExpiry: true, expiryMs: 5 });
  const soon = NOW_MS + 5000;
  t.deepEqual(outcomeOf(objectOf({ value: 'x', expiryMs: soon }, { value: 'y' }), change).written, [`new@${soon}`]);
  t.deepEqual(outcomeOf(objectOf({ value: 'x' }, { value: 'y', expiryMs: soon }), change).written, ['new']);
  t.deepEqual(outcomeOf(objectOf({ value: 'x', expiryMs: NOW_MS - 1 }), change).written, ['new']);
  t.deepEqual(outcomeOf(null, change).written, ['new']);
});

test('a delete writes a tombstone only if a live value exists', (t) => {
  const change: Update = { kind: 'delete', context: undefined };
  t.deepEqual(outcomeOf(objectOf({ value: 'x' }, { value: 'y' }), change), {
    applied: true,
    previous: 'x',
    written: ['†'],
    context: undefined,
  });
  for (const absent of [null, objectOf({}), objectOf({ value: 'x', expiryMs: NOW_MS })]) {
    t.deepEqual(outcomeOf(absent, change), { ...UNCHANGED, applied: false, previous: undefined });
  }
});

test('a delete with a context applies only if the context covers a live sibling', (t) => {
  const object = objectOf({ value: 'x', counter: 9 }, { value: 'y', counter: 8 });
  const [a, b, c] = ACTORS as [ActorId, ActorId, ActorId];
  const seenOne: VersionVector = new Map([[b, 8]]);
  t.deepEqual(outcomeOf(object, { kind: 'delete', context: seenOne }), {
    applied: true,
    previous: 'x',
    written: ['†'],
    context: seenOne,
  });
  for (const context of [EMPTY_CONTEXT, new Map([[a, 8]]), new Map([[c, 99]])]) {
    t.deepEqual(outcomeOf(object, { kind: 'delete', context }), { ...UNCHANGED, applied: false, previous: 'x' });
  }
  const dead = objectOf({ counter: 9 }, { value: 'y', counter: 8, expiryMs: NOW_MS });
  t.is(outcomeOf(dead, { kind: 'delete', context: new Map([...seenOne, [a, 9]]) }).applied, false);
});

// These cases follow the EXPIRE documentation of Redis 7.0. GT and LT treat no expiry as an infinite TTL.
const LATER = NOW_MS + 2000;
const CURRENT = NOW_MS + 1000;
const SOONER = NOW_MS + 500;
const EXPIRE_ROWS: readonly (readonly [string, number, number, number, boolean])[] = [
  ['always, on a key without expiry', 0, 0, CURRENT, true],
  ['always, on a key with an expiry', 0, CURRENT, LATER, true],
  ['NX without expiry', EXPIRE_IF_NONE, 0, CURRENT, true],
  ['NX with an expiry', EXPIRE_IF_NONE, CURRENT, LATER, false],
  ['XX without expiry', EXPIRE_IF_SOME, 0, CURRENT, false],
  ['XX with an expiry', EXPIRE_IF_SOME, CURRENT, SOONER, true],
  ['GT without expiry', EXPIRE_IF_GREATER, 0, LATER, false],
  ['GT later', EXPIRE_IF_GREATER, CURRENT, LATER, true],
  ['GT equal', EXPIRE_IF_GREATER, CURRENT, CURRENT, false],
  ['GT sooner', EXPIRE_IF_GREATER, CURRENT, SOONER, false],
  ['LT without expiry', EXPIRE_IF_LESS, 0, LATER, true],
  ['LT later', EXPIRE_IF_LESS, CURRENT, LATER, false],
  ['LT equal', EXPIRE_IF_LESS, CURRENT, CURRENT, false],
  ['LT sooner', EXPIRE_IF_LESS, CURRENT, SOONER, true],
  ['XX GT without expiry', EXPIRE_IF_SOME | EXPIRE_IF_GREATER, 0, LATER, false],
  ['XX GT later', EXPIRE_IF_SOME | EXPIRE_IF_GREATER, CURRENT, LATER, true],
  ['XX GT sooner', EXPIRE_IF_SOME | EXPIRE_IF_GREATER, CURRENT, SOONER, false],
  ['XX LT without expiry', EXPIRE_IF_SOME | EXPIRE_IF_LESS, 0, SOONER, false],
  ['XX LT sooner', EXPIRE_IF_SOME | EXPIRE_IF_LESS, CURRENT, SOONER, true],
  ['XX LT later', EXPIRE_IF_SOME | EXPIRE_IF_LESS, CURRENT, LATER, false],
];

for (const [name, condition, currentMs, expiryMs, applied] of EXPIRE_ROWS) {
  test(`an expiry ${applied ? 'is set' : 'stays'}: ${name}`, (t) => {
    const outcome = outcomeOf(objectOf({ value: 'x', expiryMs: currentMs }), expire(condition, expiryMs));
    const written = applied ? [`x@${expiryMs}`] : undefined;
    t.deepEqual(outcome, { applied, previous: 'x', written, context: undefined });
  });
}

test('an expiry in the past deletes, but only where its condition holds', (t) => {
  const object = objectOf({ value: 'x', expiryMs: CURRENT }, { value: 'y' });
  for (const past of [NOW_MS, 1]) {
    t.deepEqual(outcomeOf(object, expire(0, past)).written, ['†']);
    t.deepEqual(outcomeOf(object, expire(EXPIRE_IF_LESS, past)).written, ['†']);
    t.is(outcomeOf(object, expire(EXPIRE_IF_GREATER, past)).applied, false);
    t.is(outcomeOf(object, expire(EXPIRE_IF_NONE, past)).applied, false);
  }
});

test('PERSIST removes an expiry, and is a no-op without one', (t) => {
  t.deepEqual(outcomeOf(objectOf({ value: 'x', expiryMs: CURRENT }), expire(0, 0)).written, ['x']);
  t.deepEqual(outcomeOf(objectOf({ value: 'x' }), expire(0, 0)), { ...UNCHANGED, applied: false, previous: 'x' });
});

test('EXPIRE and PERSIST do not apply without a live value', (t) => {
  for (const absent of [null, objectOf({}), objectOf({ value: 'x', expiryMs: NOW_MS })]) {
    for (const expiryMs of [0, LATER, 1]) t.is(outcomeOf(absent, expire(0, expiryMs)).applied, false);
  }
});

test('all live siblings get a new expiry, the newest written last so that it stays the newest', (t) => {
  const object = objectOf({ value: 'newest' }, {}, { value: 'gone', expiryMs: NOW_MS }, { value: 'oldest' });
  t.deepEqual(outcomeOf(object, expire(0, LATER)).written, [`oldest@${LATER}`, `newest@${LATER}`]);
});

const anySibling: fc.Arbitrary<SiblingSpec> = fc.record(
  { value: fc.string({ maxLength: 3 }), expiryMs: fc.constantFrom(0, NOW_MS - 1, NOW_MS, NOW_MS + 1, LATER) },
  { requiredKeys: [] },
);
const anyUpdate: fc.Arbitrary<Update> = fc.oneof(
  fc.record({
    kind: fc.constant('set' as const),
    condition: fc.constantFrom('always' as const, 'absent' as const, 'present' as const),
    keepExpiry: fc.boolean(),
    expiryMs: fc.constantFrom(0, LATER),
    value: fc.constant(Buffer.from('new')),
    context: fc.constantFrom(undefined, EMPTY_CONTEXT),
    returnsPrevious: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('delete' as const), context: fc.constantFrom(undefined, EMPTY_CONTEXT) }),
  fc.record({
    kind: fc.constant('expire' as const),
    condition: fc.nat(15),
    expiryMs: fc.constantFrom(0, 1, NOW_MS, SOONER, LATER),
  }),
);

test('any update reports applied exactly when it writes, and returns the newest live value', async (t) => {
  await fc.assert(
    fc.property(fc.option(fc.array(anySibling, { minLength: 1, maxLength: 4 })), anyUpdate, (held, change) => {
      const object = held === null ? null : objectOf(...held);
      const before = object === null ? undefined : Buffer.from(object);
      const { applied, previous, written } = applyUpdate(object, change, envOf(false));
      t.is(applied, written !== undefined);
      t.not(written?.length, 0);
      const live = (held ?? []).filter(({ value, expiryMs = 0 }) =>
        isLive(
          {
            dot: { actor: ACTORS[0] as ActorId, counter: 1 },
            tombstone: value === undefined,
            expiryMs,
            value: Buffer.of(),
          },
          NOW_MS,
        ),
      );
      t.is(previous?.toString(), live[0]?.value);
      if (object !== null && before !== undefined) t.true(object.equals(before), 'the object is left as it was');
    }),
  );
});

test('under last-write-wins a dead newest sibling hides older ones, except from a delete whose context covers them', (t) => {
  for (const dead of [{}, { value: 'x', expiryMs: NOW_MS }]) {
    const object = objectOf(dead, { value: 'hidden' });
    const outcome = (change: Update) => applyUpdate(object, change, envOf(true));
    t.true(outcome(set({ condition: 'absent' })).applied);
    t.false(outcome(set({ condition: 'present' })).applied);
    t.is(outcome(set({ returnsPrevious: true })).previous, undefined);
    t.false(outcome({ kind: 'delete', context: undefined }).applied);
    t.true(outcome({ kind: 'delete', context: new Map(ACTORS.map((actor) => [actor, 99])) }).applied);
    t.false(outcome(expire(0, NOW_MS + 9)).applied);
  }
  const both = applyUpdate(objectOf({ value: 'newest' }, { value: 'older' }), expire(0, NOW_MS + 9), envOf(true));
  t.deepEqual(
    both.written?.map(({ value }) => Buffer.from(value).toString()),
    ['newest'],
  );
});

test('an APPEND update returns the new length, keeps the expiry and gives a reason when rejected', (t) => {
  const append = (bytesMax: number): Update => appendUpdate(Buffer.from('yz'), bytesMax);
  t.like(outcomeOf(null, append(2)), { applied: true, previous: '2', written: ['yz'] });
  const held = objectOf({ value: 'x', expiryMs: NOW_MS + 1 }, { value: 'older' });
  t.like(outcomeOf(held, append(3)), {
    applied: true,
    previous: '3',
    written: [`xyz@${NOW_MS + 1}`],
    context: undefined,
  });
  t.like(applyUpdate(held, append(2), envOf(false)), {
    applied: false,
    written: undefined,
    refusal: 'value would be 3 bytes long; at most 2 are allowed',
  });
});

test('GETDEL deletes all siblings', (t) => {
  const held = objectOf({ value: 'newest', expiryMs: NOW_MS + 1 }, { value: 'older' });
  t.deepEqual(outcomeOf(held, GETDEL_UPDATE), {
    applied: true,
    previous: 'newest',
    written: ['†'],
    context: undefined,
  });
  for (const absent of [null, objectOf({}), objectOf({ value: 'x', expiryMs: NOW_MS })]) {
    t.deepEqual(outcomeOf(absent, GETDEL_UPDATE), { applied: false, previous: undefined, ...UNCHANGED });
  }
});
