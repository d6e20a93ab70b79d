import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { EXPIRING, isLiveRecord, livenessOf } from '../../../../../cluster/storage/cache/record.js';
import type { ScannedRow } from '../../../../../cluster/storage/replica/partition-scan.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject } from '../../../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { type Dot, hasSeen, join } from '../../../../../cluster/versioning/object.js';
import { byMode } from '../../../../run-mode.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import {
  type Acknowledgement,
  foreignObject,
  OpenedReplica,
  objectOf,
  PARTITIONS,
  partitionOfKey,
} from './opened-replica.js';

const KEYS = Array.from({ length: 16 }, (_, i) => `key ${i}`);

type Operation =
  | { kind: 'put' | 'merge'; key: string; valueBytes: number; tombstone: boolean; durability: Durability }
  | { kind: 'mergeAgain'; key: string; durability: Durability }
  | { kind: 'together'; keys: string[]; valueBytes: number; merges: boolean; durability: Durability }
  | { kind: 'get' | 'drop'; key: string }
  | { kind: 'advance'; ms: number }
  | { kind: 'failWrites'; fail: boolean }
  | { kind: 'stop' | 'cutPower' }
  | { kind: 'kill'; begun: 'journal' | 'others' | undefined };

const durabilities = fc.constantFrom<Durability[]>(BUFFER, LOG, FSYNC);
/** Some keys are hot, so that writes to the same key overlap. */
const keys = fc.oneof(fc.constantFrom(...KEYS.slice(0, 3)), fc.constantFrom(...KEYS));
const operations: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constantFrom('put' as const, 'merge' as const),
      key: keys,
      valueBytes: fc.nat({ max: 300 }),
      tombstone: fc.boolean(),
      durability: durabilities,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('mergeAgain' as const), key: keys, durability: durabilities }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant('together' as const),
      keys: fc.uniqueArray(keys, { minLength: 2, maxLength: 4 }),
      // Some values would bypass the journal if written on their own.
      valueBytes: fc.oneof(fc.nat({ max: 300 }), fc.constant(2_500)),
      merges: fc.boolean(),
      durability: durabilities,
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('drop' as const), key: keys }) },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('advance' as const), ms: fc.constantFrom(0, 1, 2, 5, 120) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('failWrites' as const), fail: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('stop' as const, 'cutPower' as const) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('kill' as const),
      begun: fc.constantFrom('journal' as const, 'others' as const, undefined),
    }),
  },
);

interface Promised {
  readonly key: string;
  readonly dot: Dot;
  readonly durability: Durability;
  readonly acknowledgement: Acknowledgement;
}

/** Runs operations on a replica and on a model of its expected contents. */
class Run {
  readonly world = new ManualWorld();
  readonly memoryBytesMax: number;
  readonly expected = new Map<string, Buffer>();
  promised: Promised[] = [];
  /** The atomic multi-key writes, each with one dot per key. */
  groups: { readonly key: string; readonly dot: Dot }[][] = [];
  /** Highest counter that an actor minted for a key. */
  readonly minted = new Map<string, number>();
  opened: OpenedReplica;
  #foreignCounter = 0;

  private constructor(memoryBytesMax: number, opened: (world: ManualWorld) => OpenedReplica, world: ManualWorld) {
    this.memoryBytesMax = memoryBytesMax;
    this.world = world;
    this.opened = opened(world);
  }

  static async start(memoryBytesMax: number): Promise<Run> {
    const world = new ManualWorld();
    const opened = await OpenedReplica.open(world, { memoryBytesMax });
    return new Run(memoryBytesMax, () => opened, world);
  }

  async do(operation: Operation): Promise<void> {
    switch (operation.kind) {
      case 'put':
        return this.#put(operation.key, operation.valueBytes, operation.tombstone, operation.durability);
      case 'merge':
        return this.#merge(operation.key, operation.valueBytes, operation.tombstone, operation.durability);
      case 'mergeAgain':
        return this.#mergeAgain(operation.key, operation.durability);
      case 'together':
        return this.#putTogether(operation.keys, operation.valueBytes, operation.merges, operation.durability);
      case 'get':
        await this.#get(operation.key);
        return;
      case 'drop':
        return this.#drop(operation.key);
      case 'advance':
        return this.world.timers.advance(operation.ms);
      case 'failWrites':
        this.opened.store.failWrites = operation.fail ? 'no space' : undefined;
        return;
      default:
        return this.#restart(operation.kind, operation.kind === 'kill' ? operation.begun : undefined);
    }
  }

  /** Checks that the replica's contents and counts match the model. */
  async check(): Promise<void> {
    for (const key of KEYS) await this.#get(key);
    this.opened.store.failWrites = undefined;
    await this.world.timers.until(this.opened.replica.whenWarm());
    await this.world.timers.advance(10_000);
    for (const { acknowledgement } of this.promised) {
      if (acknowledgement.answer === 'waiting' || acknowledgement.calls > 1)
        throw new Error('a write was not answered exactly once');
    }
    const live = [...this.expected.values()].filter((object) => isLiveRecord(object)).length;
    const dead = this.expected.size - live;
    if (this.opened.countDead() !== dead) throw new Error(`counted ${this.opened.countDead()} dead keys of ${dead}`);
    const expiring = [...this.expected.values()].filter((object) => livenessOf(object) === EXPIRING).length;
    if (this.opened.countExpiring() !== expiring) throw new Error('wrong count of expiring keys');
    if (this.opened.count() !== live) throw new Error(`counted ${this.opened.count()} keys of ${live}`);
  }

  /** Reads a key and throws if it differs from the model. */
  async #get(key: string): Promise<Buffer | null> {
    const object = await this.opened.get(key);
    const held = object === null ? undefined : objectOf(object);
    const expected = this.expected.get(key);
    if (!isDeepStrictEqual(held, expected)) throw new Error(`${key} differs from what was written`);
    return object;
  }

  async #put(key: string, valueBytes: number, tombstone: boolean, durability: Durability): Promise<void> {
    const current = await this.#get(key);
    const seen = current === null ? new Map() : decodeObject(current).clock;
    const { refusedWrites } = this.opened.replica.stats();
    const put = this.opened.putKnown(key, 'x'.repeat(valueBytes), durability, tombstone);
    if (this.opened.replica.stats().refusedWrites > refusedWrites) return;
    const actorOfKey = `${put.actor} ${key}`;
    const before = this.minted.get(actorOfKey) ?? 0;
    // Invariant: an actor may mint a dot for a key only if the local object has seen all its earlier dots for that key.
    if ((seen.get(put.actor) ?? 0) < before) throw new Error(`${put.actor} mints for ${key} after a gap`);
    this.minted.set(actorOfKey, put.counter);
    this.expected.set(key, Buffer.from(objectOf(put.record)));
    this.#promise(key, put, durability, put.acknowledgement);
  }

  async #merge(key: string, valueBytes: number, tombstone: boolean, durability: Durability): Promise<void> {
    const dot = { actor: 'ff00000000000001' as ActorId, counter: ++this.#foreignCounter };
    const incoming = foreignObject(dot.actor, dot.counter, tombstone ? '' : 'y'.repeat(valueBytes), tombstone);
    await this.#mergeObject(key, incoming, dot, durability);
  }

  async #mergeAgain(key: string, durability: Durability): Promise<void> {
    const expected = this.expected.get(key);
    const dot = expected && decodeObject(expected).siblings[0]?.dot;
    if (expected === undefined || dot === undefined) return;
    await this.#mergeObject(key, Buffer.from(expected), dot, durability);
  }

  async #mergeObject(key: string, incoming: Buffer, dot: Dot, durability: Durability): Promise<void> {
    const { refusedWrites } = this.opened.replica.stats();
    const { acknowledgement } = this.opened.merge(key, incoming, durability);
    if (this.opened.replica.stats().refusedWrites > refusedWrites) return;
    const local = this.expected.get(key);
    const joined = local === undefined ? incoming : encodeObject(join(decodeObject(local), decodeObject(incoming)));
    this.expected.set(key, Buffer.from(joined));
    incoming.fill(0xee); // Like a receive buffer, the input is overwritten right after the call.
    this.#promise(key, dot, durability, acknowledgement);
  }

  async #putTogether(keys: string[], valueBytes: number, merges: boolean, durability: Durability): Promise<void> {
    for (const key of keys) await this.#get(key);
    // With little memory, loading one key may have evicted another.
    if (keys.some((key) => this.opened.peek(key) === undefined)) return;
    const { refusedWrites } = this.opened.replica.stats();
    const put = this.opened.putTogether(keys, 'z'.repeat(valueBytes), durability, merges);
    if (this.opened.replica.stats().refusedWrites > refusedWrites || put.answer === undefined) return;
    for (const [index, { key, actor, counter }] of put.dots.entries()) {
      const actorOfKey = `${actor} ${key}`;
      if (!merges) this.minted.set(actorOfKey, Math.max(this.minted.get(actorOfKey) ?? 0, counter));
      this.expected.set(key, Buffer.from(objectOf(put.objects[index])));
      this.#promise(key, { actor, counter }, durability, put.acknowledgement);
    }
    this.groups.push(put.dots.map(({ key, actor, counter }) => ({ key, dot: { actor, counter } })));
  }

  async #drop(key: string): Promise<void> {
    const held = await this.#get(key);
    if (held === null) return;
    const ignoreResult = { stored: () => undefined };
    if (!this.opened.replica.drop(addressAt(partitionOfKey(key), 0, key), versionFingerprint(held), ignoreResult))
      return;
    this.expected.delete(key);
    this.groups = this.groups.filter((group) => !group.some((row) => row.key === key));
    this.promised = this.promised.filter((promised) => {
      if (promised.key === key && promised.acknowledgement.answer === 'waiting')
        throw new Error('dropped while a writer waits');
      return promised.key !== key;
    });
  }

  #promise(key: string, dot: Dot, durability: Durability, acknowledgement: Acknowledgement): void {
    this.promised.push({ key, dot: { actor: dot.actor, counter: dot.counter }, durability, acknowledgement });
  }

  async #restart(kind: 'stop' | 'kill' | 'cutPower', begun?: 'journal' | 'others'): Promise<void> {
    const { world, memoryBytesMax } = this;
    const actorBefore = this.opened.identity.actor;
    let disk = this.opened.store.disk;
    if (kind === 'stop') {
      this.opened.store.failWrites = undefined;
      disk = await this.opened.stop();
    } else {
      disk = this.opened.store.crash(kind === 'kill' ? 'process' : 'power', begun);
    }
    this.opened = await OpenedReplica.open(world, { memoryBytesMax, disk });
    if (this.opened.identity.actor === actorBefore) throw new Error('the actor was reused after a restart');
    // Keep the writes that must survive this restart. After a clean shutdown they must survive any later crash too.
    this.promised = this.promised
      .filter(({ acknowledgement }) => acknowledgement.answer === 'stored')
      .map((promised): Promised => (kind === 'stop' ? { ...promised, durability: FSYNC } : promised))
      .filter(({ durability }) => durability === FSYNC || (durability === LOG && kind === 'kill'));
    for (const { key, dot } of this.promised) {
      const object = await this.opened.get(key);
      if (object === null || !hasSeen(decodeObject(object).clock, dot))
        throw new Error(`${kind} lost a write to ${key}`);
    }
    if (kind === 'stop') return;
    for (const key of KEYS) {
      const object = await this.opened.get(key);
      if (object === null) this.expected.delete(key);
      else this.expected.set(key, Buffer.from(objectOf(object)));
    }
    this.groups = this.groups.filter((group) => {
      const held = group.filter(({ key, dot }) => {
        const object = this.expected.get(key);
        return object !== undefined && hasSeen(decodeObject(object).clock, dot);
      });
      if (held.length > 0 && held.length < group.length) {
        throw new Error(`${kind} left only ${held.map(({ key }) => key)} of ${group.map(({ key }) => key)}`);
      }
      return held.length > 0;
    });
  }
}

for (const [name, memoryBytesMax] of [
  ['ample', 1_000_000],
  ['scarce', 3_000],
] as const) {
  test(`with ${name} memory a replica keeps acknowledged writes, counts correctly and never reuses an actor after losing its writes`, async (t) => {
    await fc.assert(
      fc.property(fc.array(operations, { minLength: 1, maxLength: 60 }), async (list) => {
        const run = await Run.start(memoryBytesMax);
        for (const operation of list) await run.do(operation);
        await run.check();
      }),
      { numRuns: byMode(75, 300) },
    );
    t.pass();
  });
}

test('a scan of all partitions returns each cached or stored key exactly once', async (t) => {
  await fc.assert(
    fc.property(fc.array(operations, { minLength: 1, maxLength: 40 }), async (list) => {
      const run = await Run.start(3_000);
      for (const operation of list) await run.do(operation);
      // Merges that wait for a key to be read are not in the replica yet.
      for (const key of KEYS) await run.opened.get(key);
      const rows = new Map<string, Buffer>();
      for (let partition = 0; partition < PARTITIONS; partition++) {
        let last = '';
        const scanned = run.opened.replica.scans.scanPartition(partition as Partition, (batch) => {
          for (const { address, record } of batch) {
            const { key } = address;
            if (rows.has(key) || key <= last) throw new Error(`${key} came twice or out of order`);
            last = key;
            rows.set(key, Buffer.from(objectOf(record)));
          }
          return true;
        });
        await run.world.timers.until(scanned);
        await checkScanAfter(run, partition as Partition, rows);
      }
      t.deepEqual([...rows].sort(), [...run.expected].sort());
    }),
    { numRuns: byMode(15, 60) },
  );
});

/** Checks that a scan starting after a key returns the remaining rows, whether or not that key exists. */
async function checkScanAfter(run: Run, partition: Partition, rows: ReadonlyMap<string, Buffer>): Promise<void> {
  for (const key of ['key 1', 'key 10', 'key 2x']) {
    const seen: string[] = [];
    const take = (batch: readonly ScannedRow[]): boolean => seen.push(...batch.map(({ address }) => address.key)) >= 0;
    await run.world.timers.until(run.opened.replica.scans.scanPartition(partition, take, { db: 0, key }));
    const expected = [...rows.keys()].filter((other) => other > key && partitionOfKey(other) === partition);
    if (!isDeepStrictEqual(seen, expected.sort())) throw new Error(`the scan after ${key} returned ${seen}`);
    for (const limit of [1, 2, 3]) {
      const page: (readonly [string, Buffer])[] = [];
      const takePage = (batch: readonly ScannedRow[]): boolean => {
        for (const { address, record } of batch) page.push([address.key, Buffer.from(objectOf(record))]);
        return page.length < limit;
      };
      await run.world.timers.until(run.opened.replica.scans.scanPartition(partition, takePage, { db: 0, key }));
      const wanted = expected.slice(0, limit).map((other) => [other, rows.get(other)]);
      if (!isDeepStrictEqual(page.slice(0, limit), wanted)) throw new Error(`the page after ${key} returned ${page}`);
    }
  }
}
