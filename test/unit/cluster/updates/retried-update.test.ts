import test from 'ava';
import { bitfieldUpdate } from '../../../../cluster/updates/bitfield.js';
import { EXPIRE_IF_NONE } from '../../../../cluster/updates/expire.js';
import {
  appendUpdate,
  GETDEL_UPDATE,
  setBitUpdate,
  setRangeUpdate,
} from '../../../../cluster/updates/string-operations.js';
import { applyRetry as applyAgainSince, applyUpdate, type Update } from '../../../../cluster/updates/update.js';
import { makeActor } from '../../../../cluster/versioning/actor.js';
import { clockIn, encodeObject, type Written } from '../../../../cluster/versioning/codec.js';
import { actorNamed, objectWith } from '../../scripted-node.js';
import { updateEnv } from './update-env.js';

const NOW_MS = 1_000_000;
const envOf = (newestDecides: boolean) => updateEnv(NOW_MS, { newestDecides });
/** The dot counter of the stored version in these tests. */
const COUNTER = 5;
const applyRetry = (...[object, change, env]: Parameters<typeof applyUpdate>) =>
  applyAgainSince(object, change, env, COUNTER - 1);
const retryOnOlder = (...[object, change, env]: Parameters<typeof applyUpdate>) =>
  applyAgainSince(object, change, env, COUNTER);
const LATER = NOW_MS + 5_000;
const EMPTY_CONTEXT = new Map();

function set(overrides: Partial<Update & { kind: 'set' }> = {}): Update {
  const plain = { keepExpiry: false, expiryMs: 0, returnsPrevious: false, context: undefined } as const;
  return { kind: 'set', condition: 'always', value: Buffer.from('mine'), ...plain, ...overrides };
}

function held(value: string | undefined, expiryMs = 0): Buffer {
  const dot = { actor: actorNamed('a'), counter: COUNTER };
  return value === undefined ? objectWith({ ...dot, tombstone: true }) : objectWith({ ...dot, value, expiryMs });
}

function texts(written: readonly Written[] | undefined): string[] | undefined {
  return written?.map(({ tombstone, expiryMs, value }) => (tombstone ? '†' : `${value}@${expiryMs}`));
}

/** The object after a first attempt of the change. */
function stored(before: Buffer, change: Update, env: ReturnType<typeof envOf>) {
  const { dot } = env.revise();
  const { written = [] } = applyUpdate(before, change, env);
  const siblings = written.map((each) => ({ ...each, value: Buffer.from(each.value), dot }));
  return { after: encodeObject({ clock: new Map([...clockIn(before), [dot.actor, dot.counter]]), siblings }), dot };
}

test('a retried SET that finds its own value counts as applied and rewrites it, except with NX', (t) => {
  t.is(applyRetry(held('mine'), set({ condition: 'absent' }), envOf(false)), undefined);
  for (const condition of ['always', 'present'] as const) {
    const outcome = applyRetry(held('mine'), set({ condition }), envOf(false));
    t.like(outcome, { applied: true, previous: undefined });
    t.deepEqual(texts(outcome?.written), ['mine@0'], condition);
  }
});

test('a retried SET IFEQ does not claim an equal value', (t) => {
  const condition = { word: 'IFEQ', to: Buffer.from('before') } as const;
  t.is(applyRetry(held('mine'), set({ condition }), envOf(false)), undefined);
  t.deepEqual(texts(retryOnOlder(held('before'), set({ condition }), envOf(false))?.written), ['mine@0']);
  t.is(applyRetry(held('theirs'), set({ condition }), envOf(false)), undefined);
  const context = new Map([[makeActor(Buffer.alloc(6, 9), 0), 1]]);
  t.is(applyRetry(held('theirs'), set({ condition, context }), envOf(false)), undefined);
  t.like(retryOnOlder(held('theirs'), set({ condition }), envOf(false)), { applied: false, written: undefined });
});

test('a retried SET that finds an older value or expiry behaves like a first attempt', (t) => {
  for (const object of [held('theirs'), held('mine', LATER), null, held(undefined)]) {
    for (const condition of ['always', 'absent', 'present'] as const) {
      const change = set({ condition });
      t.deepEqual(retryOnOlder(object, change, envOf(false)), applyUpdate(object, change, envOf(false)));
    }
  }
});

test('a retried SET does not replace what was written or deleted since its request', (t) => {
  for (const object of [held('theirs'), held('mine', LATER), held(undefined), held('expired', NOW_MS - 1)])
    t.is(applyRetry(object, set(), envOf(false)), undefined);
  t.is(applyRetry(held(undefined), set({ condition: 'absent' }), envOf(false)), undefined);
});

test('a retried SET NX or XX does not deny a first attempt that another client may have used', (t) => {
  const cases: [Buffer, Update][] = [
    [held('mine, appended'), set({ condition: 'absent' })],
    [held('mine, appended'), set({ condition: 'absent', returnsPrevious: true })],
    [held(undefined), set({ condition: 'present' })],
  ];
  for (const [object, change] of cases) {
    t.is(applyRetry(object, change, envOf(false)), undefined);
    t.false(retryOnOlder(object, change, envOf(false))?.applied);
  }
});

test('a retried SET KEEPTTL keeps the expiry', (t) => {
  const outcome = applyRetry(held('mine', LATER), set({ keepExpiry: true }), envOf(false));
  t.deepEqual(texts(outcome?.written), [`mine@${LATER}`]);
});

test('a retried SET GET succeeds only if the previous value can still be determined', (t) => {
  const withGet = { returnsPrevious: true } as const;
  t.is(applyRetry(held('mine'), set(withGet), envOf(false)), undefined);
  t.is(applyRetry(held('mine'), set({ ...withGet, condition: 'present' }), envOf(false)), undefined);
  t.like(retryOnOlder(held('theirs'), set(withGet), envOf(false)), { applied: true, previous: Buffer.from('theirs') });
});

test('a retried delete claims a tombstone only if it has a context, and never an absent key', (t) => {
  const outcome = applyRetry(held(undefined), { kind: 'delete', context: EMPTY_CONTEXT }, envOf(false));
  t.true(outcome?.applied);
  t.deepEqual(texts(outcome?.written), ['†']);
  t.is(applyRetry(held(undefined), { kind: 'delete', context: undefined }, envOf(false)), undefined);
  t.false(retryOnOlder(held(undefined), { kind: 'delete', context: undefined }, envOf(false))?.applied);
  for (const context of [undefined, EMPTY_CONTEXT])
    t.like(applyRetry(null, { kind: 'delete', context }, envOf(false)), { applied: false, written: undefined });
});

test('a version older than the request is not attributed to its first attempt', (t) => {
  const deletion: Update = { kind: 'delete', context: EMPTY_CONTEXT };
  t.like(retryOnOlder(held(undefined), deletion, envOf(false)), { applied: false, written: undefined });
});

test('a retried EXPIRE that finds its own expiry counts as applied', (t) => {
  const change: Update = { kind: 'expire', condition: 0, expiryMs: LATER };
  t.deepEqual(texts(applyRetry(held('x', LATER), change, envOf(false))?.written), [`x@${LATER}`]);
});

test('a retried EXPIRE that only one client can win neither claims nor denies its result', (t) => {
  const cases: [Buffer, Update][] = [
    [held('x'), { kind: 'expire', condition: EXPIRE_IF_NONE, expiryMs: LATER }],
    [held('x'), { kind: 'expire', condition: EXPIRE_IF_NONE, expiryMs: LATER - 1, ttlMs: LATER - NOW_MS }],
    [held('x', LATER), { kind: 'expire', condition: 0, expiryMs: 0 }],
    [held('x'), { kind: 'expire', condition: 0, expiryMs: NOW_MS - 1 }],
  ];
  const env = envOf(true);
  for (const [before, change] of cases) {
    const { after, dot } = stored(before, change, env);
    t.is(applyAgainSince(after, change, env, COUNTER), undefined);
    t.false(applyAgainSince(after, change, env, dot.counter)?.applied);
  }
});

test('a retried EXPIRE does not undo a later change of the TTL', (t) => {
  const env = envOf(true);
  const change: Update = { kind: 'expire', condition: 0, expiryMs: LATER };
  for (const expiryMs of [0, LATER + 1]) {
    const { after } = stored(held('x', LATER), { ...change, expiryMs }, env);
    t.is(applyAgainSince(after, change, env, COUNTER), undefined);
  }
});

test('a retried conditional write with a relative TTL does not claim a later expiry', (t) => {
  const ttl = { ttlMs: LATER - NOW_MS, expiryMs: LATER - 100 };
  const object = held('mine', LATER - 50);
  t.is(applyRetry(object, set({ ...ttl, condition: 'absent' }), envOf(true)), undefined);
  t.is(applyRetry(object, { kind: 'expire', condition: EXPIRE_IF_NONE, ...ttl }, envOf(true)), undefined);
  t.true(applyRetry(object, set(ttl), envOf(true))?.applied);
  t.true(applyRetry(object, { kind: 'expire', condition: 0, ...ttl }, envOf(true))?.applied);
});

test('a retried SET NX does not deny a first attempt that a slower clock has timed', (t) => {
  const lock = set({ ttlMs: LATER - NOW_MS, expiryMs: LATER - 100, condition: 'absent' });
  t.is(applyRetry(held('mine', LATER - 110), lock, envOf(true)), undefined);
  t.false(retryOnOlder(held('theirs', LATER - 110), lock, envOf(true))?.applied);
  t.false(retryOnOlder(held('mine', LATER - 110), lock, envOf(true))?.applied);
});

test('non-idempotent updates are never retried', (t) => {
  const value = Buffer.from('y');
  const changes = [
    appendUpdate(value, 10),
    setRangeUpdate(1, value),
    setBitUpdate(3, 1),
    GETDEL_UPDATE,
    bitfieldUpdate([]),
  ];
  for (const change of changes) {
    for (const object of [null, held('xy')]) t.is(applyRetry(object, change, envOf(false)), undefined);
  }
});

test('a retried delete or EXPIRE is in doubt if the key was written after the request', (t) => {
  const before = { actor: actorNamed('a'), counter: COUNTER - 2, value: 'old' };
  const since = { actor: actorNamed('b'), counter: COUNTER, value: 'older' };
  const cases: [Update, string][] = [
    [{ kind: 'delete', context: undefined }, '†'],
    [{ kind: 'expire', condition: 0, expiryMs: NOW_MS - 1 }, '†'],
    [{ kind: 'expire', condition: 0, expiryMs: LATER }, `old@${LATER}`],
  ];
  for (const [change, written] of cases) {
    t.is(applyRetry(objectWith(since), change, envOf(true)), undefined);
    t.is(applyRetry(objectWith(since, before), change, envOf(false)), undefined);
    t.deepEqual(texts(applyRetry(objectWith(before), change, envOf(true))?.written), [written]);
  }
});
