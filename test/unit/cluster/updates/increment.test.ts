import test from 'ava';
import * as fc from 'fast-check';
import { boundedIncrement } from '../../../../cluster/updates/bounded-increment.js';
import { appendUpdate } from '../../../../cluster/updates/string-operations.js';
import { applyUpdate, type Update } from '../../../../cluster/updates/update.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import { survivorsOf } from '../../../../cluster/versioning/flushed.js';
import { foldSiblings } from '../../../../cluster/versioning/folded.js';
import { encodeCounter, TOTALS_MAX } from '../../../../cluster/versioning/format-10/counter.js';
import { startingAt } from '../../../../cluster/versioning/format-10/counter-fold.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { foldHistories } from '../../../../cluster/versioning/merging/fold.js';
import {
  join,
  NEVER_WRITTEN,
  originAfterFlush,
  put,
  type VersionedObject,
} from '../../../../cluster/versioning/object.js';
import { updateEnv } from './update-env.js';

const NOW_MS = 1_000_000;
const LATER_MS = 2_000_000;
const ACTORS = ['a', 'b', 'c', 'd'].map((digit) => digit.repeat(16) as ActorId);

/** Replicas of one key that increment, write and merge, each with its own actor. */
class Replicas {
  readonly objects: (VersionedObject | undefined)[] = ACTORS.map(() => undefined);
  nowMs = NOW_MS;
  #counter = 1_000_000_000;

  /** Applies an update at one replica, as a coordinator would. Returns the client's reply. */
  change(replica: number, change: Update, overrides: Parameters<typeof updateEnv>[1] = {}): string {
    const object = this.objects[replica];
    const actor = ACTORS[replica] ?? ('' as never);
    this.#counter = Math.max(this.#counter, this.nowMs * 1000);
    const env = updateEnv(this.nowMs, { nextDot: () => ({ actor, counter: this.#counter + 1 }), ...overrides });
    const outcome = applyUpdate(object === undefined ? null : encodeObject(object), change, env);
    if (outcome.refusal !== undefined) return outcome.refusal;
    for (const written of outcome.written ?? []) {
      const dot = { actor, counter: ++this.#counter };
      this.objects[replica] = put(this.objects[replica], outcome.context, {
        ...written,
        dot,
        value: Buffer.from(written.value),
      });
    }
    return outcome.previous?.toString() ?? '';
  }

  incr(replica: number, by = 1, overrides: Parameters<typeof updateEnv>[1] = {}): string {
    return this.change(replica, { kind: 'increment', by: { units: BigInt(by), scale: 0 }, isFloat: false }, overrides);
  }

  set(replica: number, value: string, expiryMs = 0): void {
    const always = { condition: 'always', keepExpiry: false, returnsPrevious: false } as const;
    this.change(replica, { kind: 'set', ...always, value: Buffer.from(value), expiryMs, context: undefined });
  }

  del(replica: number): void {
    this.change(replica, { kind: 'delete', context: undefined });
  }

  expire(replica: number, expiryMs: number): void {
    this.change(replica, { kind: 'expire', condition: 0, expiryMs });
  }

  /** Applies a flush at one replica. Returns the counter epoch that absent keys have from then on. */
  flush(replica: number, upTo: number): Parameters<typeof updateEnv>[1] {
    const object = this.objects[replica];
    const left = object && survivorsOf(encodeObject(object), upTo);
    this.objects[replica] = left && decodeObject(left);
    return { absentOrigin: originAfterFlush(upTo) };
  }

  /** Returns a flush watermark above all writes so far. */
  watermark(): number {
    this.#counter += 10;
    return this.#counter - 5;
  }

  merge(into: number, from: number): void {
    const theirs = this.objects[from];
    const ours = this.objects[into];
    if (theirs !== undefined) this.objects[into] = ours === undefined ? theirs : join(ours, theirs);
  }

  mergeAll(): void {
    for (const from of ACTORS.keys()) this.merge(0, from);
    for (const into of ACTORS.keys()) this.merge(into, 0);
  }

  /** Returns the visible value, followed by `@expiry` if it has one. */
  read(replica: number): string | undefined {
    const object = this.objects[replica];
    if (object === undefined) return undefined;
    if (objectError(encodeObject(object)) !== undefined) throw new Error(objectError(encodeObject(object)));
    const [newest] = foldSiblings(object.siblings, this.nowMs);
    if (newest === undefined || newest.tombstone || (newest.expiryMs !== 0 && newest.expiryMs <= this.nowMs))
      return undefined;
    return `${newest.value}${newest.expiryMs === 0 ? '' : `@${newest.expiryMs}`}`;
  }
}

const anyStep = fc.record({
  kind: fc.constantFrom('incr' as const, 'incr' as const, 'merge' as const),
  replica: fc.nat(ACTORS.length - 1),
  other: fc.nat(ACTORS.length - 1),
  by: fc.integer({ min: -5, max: 9 }),
});

test('a string with one sibling folds to the result of the general merge', async (t) => {
  const step = fc.record({
    kind: fc.constantFrom('incr', 'incr', 'merge', 'merge', 'set', 'del', 'expire', 'expire', 'wait'),
    replica: fc.nat(1),
    ms: fc.constantFrom(0, 10, 100, 1_000),
    absentOrigin: fc.constantFrom(undefined, NEVER_WRITTEN),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60, size: 'max' }), (steps) => {
      const replicas = new Replicas();
      for (const { kind, replica, ms, absentOrigin } of steps) {
        const expiryMs = ms && replicas.nowMs + ms;
        if (kind === 'incr') replicas.incr(replica, 1, { absentOrigin });
        else if (kind === 'merge') replicas.merge(replica, 1 - replica);
        else if (kind === 'set') replicas.set(replica, '7', expiryMs);
        else if (kind === 'del') replicas.del(replica);
        else if (kind === 'expire') replicas.expire(replica, expiryMs);
        else replicas.nowMs += ms;
        const siblings = replicas.objects[replica]?.siblings ?? [];
        if (siblings.length === 1 && siblings[0].history !== undefined)
          t.deepEqual(foldSiblings(siblings, replicas.nowMs), foldHistories(siblings, replicas.nowMs));
      }
    }),
  );
  t.pass();
});

test('concurrent increments on several replicas add up in any merge order', async (t) => {
  await fc.assert(
    fc.property(fc.array(anyStep, { maxLength: 40 }), fc.option(fc.integer(), { nil: undefined }), (steps, start) => {
      const replicas = new Replicas();
      if (start !== undefined) {
        replicas.set(0, `${start}`);
        replicas.mergeAll();
      }
      let sum = start ?? 0;
      let added = false;
      for (const { kind, replica, other, by } of steps) {
        if (kind === 'merge') replicas.merge(replica, other);
        else {
          replicas.incr(replica, by);
          sum += by;
          added = true;
        }
      }
      replicas.mergeAll();
      t.is(replicas.read(0), added || start !== undefined ? `${sum}` : undefined);
    }),
  );
});

test('SET and DEL start a new counter epoch, discarding earlier and concurrent increments', (t) => {
  const replicas = new Replicas();
  t.is(replicas.incr(0, 5), '5');
  replicas.merge(1, 0);
  replicas.set(1, '100');
  replicas.incr(0, 1);
  replicas.mergeAll();
  t.is(replicas.read(0), '100');
  t.is(replicas.incr(2, 1), '101');
  replicas.del(3);
  replicas.mergeAll();
  t.is(replicas.read(0), undefined);
  replicas.incr(0, 2);
  replicas.incr(1, 3);
  replicas.mergeAll();
  t.is(replicas.read(0), '5');
});

test('changing the expiry keeps the counter epoch, and the last expiry wins', (t) => {
  const replicas = new Replicas();
  replicas.set(0, '10');
  replicas.mergeAll();
  replicas.expire(0, NOW_MS + 500);
  replicas.incr(1, 1);
  replicas.incr(2, 2);
  replicas.mergeAll();
  t.is(replicas.read(0), `13@${NOW_MS + 500}`);
  replicas.nowMs += 1;
  replicas.expire(1, NOW_MS + 900);
  replicas.incr(0, 1);
  replicas.mergeAll();
  t.is(replicas.read(0), `14@${NOW_MS + 900}`);
});

test('an increment of a value written already expired survives an earlier flush', (t) => {
  const replicas = new Replicas();
  const upTo = replicas.watermark();
  const flushed = replicas.flush(0, upTo);
  replicas.set(0, 'v', 1);
  t.is(replicas.incr(0, 5, flushed), '5');
  replicas.flush(0, upTo);
  t.is(replicas.read(0), '5');
});

test('increments after a value expires start from zero on all replicas and add up', (t) => {
  const replicas = new Replicas();
  replicas.set(0, '10', NOW_MS + 5);
  replicas.mergeAll();
  replicas.incr(1, 7);
  replicas.nowMs += 5;
  t.is(replicas.incr(0, 1), '1');
  t.is(replicas.incr(2, 2), '2');
  replicas.mergeAll();
  t.is(replicas.read(0), '3');
});

test('increments made without knowing the value are added to it on merge', (t) => {
  const blind = { absentOrigin: undefined };
  for (const [before, after] of [
    ['100', '107'],
    ['text', 'text'],
  ] as const) {
    const replicas = new Replicas();
    replicas.set(0, before);
    replicas.incr(3, 3, blind);
    replicas.incr(3, 4, blind);
    t.is(replicas.read(3), '7');
    replicas.mergeAll();
    t.is(replicas.read(0), after);
  }
  const replicas = new Replicas();
  replicas.incr(0, 1);
  replicas.incr(2, 5, blind);
  replicas.incr(3, 7, blind);
  replicas.mergeAll();
  t.is(replicas.read(0), '13');
  t.is(replicas.incr(1, 1), '14');
});

test('a flush discards concurrent increments of the flushed value, and later increments add up', (t) => {
  const replicas = new Replicas();
  replicas.incr(0, 100);
  replicas.mergeAll();
  const upTo = replicas.watermark();
  const aware = replicas.flush(0, upTo);
  t.is(replicas.incr(0, 1, aware), '1');
  replicas.flush(1, upTo);
  t.is(replicas.incr(1, 2, aware), '2');
  t.is(replicas.incr(2, 7), '107');
  for (const replica of ACTORS.keys()) replicas.flush(replica, upTo);
  replicas.mergeAll();
  t.is(replicas.read(0), '3');
});

test('a counter behaves as a string for other commands', (t) => {
  const replicas = new Replicas();
  replicas.incr(0, 12);
  const append: Update = appendUpdate(Buffer.from('3'), 9);
  t.is(replicas.change(0, append), '3');
  t.is(replicas.read(0), '123');
  t.is(replicas.incr(0, 1), '124');
  const get: Update = {
    kind: 'set',
    condition: 'present',
    keepExpiry: true,
    expiryMs: 0,
    value: Buffer.from('x'),
    context: undefined,
    returnsPrevious: true,
  };
  t.is(replicas.change(0, get), '124');
});

test('invalid increments are rejected with the error texts of Redis', (t) => {
  const replicas = new Replicas();
  for (const value of ['', 'x', '1.5', ' 1', '9223372036854775808']) {
    replicas.set(0, value);
    t.is(replicas.incr(0), 'value is not an integer or out of range');
  }
  replicas.set(0, '9223372036854775807');
  t.is(replicas.incr(0), 'increment or decrement would overflow');
  replicas.set(0, '-9223372036854775808');
  t.is(replicas.incr(0, -1), 'increment or decrement would overflow');
  const float = (by: bigint): Update => ({ kind: 'increment', by: { units: by, scale: 17 }, isFloat: true });
  replicas.set(0, 'x');
  t.is(replicas.change(0, float(1n)), 'value is not a valid float');
  replicas.set(0, '1e200');
  t.is(replicas.change(0, float(1n)), 'increment would produce NaN or Infinity');
  replicas.set(0, '3.0');
  t.is(replicas.change(0, float(25n * 10n ** 15n)), '3.25');
  t.is(replicas.incr(0), 'value is not an integer or out of range');
  t.is(replicas.change(0, float(75n * 10n ** 15n)), '4');
  t.is(replicas.incr(0), '5');
});

test('a full counter of format 10 keeps its value when a further actor increments it', (t) => {
  const totals = new Map<ActorId, { added: bigint; subtracted: bigint }>();
  for (let i = 0; i < TOTALS_MAX; i++)
    totals.set(i.toString(16).padStart(16, '0') as ActorId, { added: 1n, subtracted: 0n });
  const value = encodeCounter({ ...startingAt(NEVER_WRITTEN), totals });
  const replicas = new Replicas();
  const dot = { actor: ACTORS[0] ?? ('' as never), counter: 5 };
  replicas.objects[0] = {
    clock: new Map([[dot.actor, 5]]),
    siblings: [{ dot, tombstone: false, kind: COUNTER, expiryMs: 0, value }],
  };
  t.is(replicas.incr(0), `${TOTALS_MAX + 1}`);
  t.is(replicas.read(0), `${TOTALS_MAX + 1}`);
  t.not(replicas.objects[0]?.siblings[0]?.kind, COUNTER);
});

test('a number too long for a counter keeps its digits when its expiry changes', (t) => {
  for (const value of ['7'.repeat(201), '7'.repeat(300), `-1${'0'.repeat(230)}`, '3'.repeat(1000)]) {
    const replicas = new Replicas();
    replicas.set(0, value);
    replicas.expire(0, NOW_MS + 5);
    t.is(replicas.read(0), `${value}@${NOW_MS + 5}`);
    replicas.incr(1, 1, { newestDecides: false });
    replicas.mergeAll();
    replicas.expire(0, NOW_MS + 9);
    t.true(replicas.read(0)?.endsWith(`@${NOW_MS + 9}`));
  }
});

test('concurrent INCREX increments add up, and the last expiry wins', (t) => {
  const number = (units: bigint) => ({ units, scale: 0 }) as const;
  const within = (by: bigint, max: bigint, expiryMs: number): Update =>
    boundedIncrement({
      by: number(by),
      isFloat: false,
      min: number(0n),
      max: number(max),
      saturates: true,
      expiry: 'given',
      expiryMs,
    });
  const replicas = new Replicas();
  replicas.set(0, '10');
  replicas.mergeAll();
  t.is(replicas.change(0, within(5n, 100n, LATER_MS)), '15 5');
  replicas.nowMs++;
  t.is(replicas.change(1, within(50n, 30n, LATER_MS + 1)), '30 20');
  t.is(replicas.incr(2), '11');
  replicas.mergeAll();
  for (const replica of ACTORS.keys()) t.is(replicas.read(replica), `36@${LATER_MS + 1}`);
});
