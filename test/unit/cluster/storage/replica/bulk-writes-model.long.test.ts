/**
 * Mixes bulk writes with single writes, reads and store failures. The replica must match a model, and its counts must
 * match a recount after restart.
 */
import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import type { Failure } from '../../../../../cluster/failure.js';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import { HASH_BYTES } from '../../../../../cluster/repair/anti-entropy/merkle-tree.js';
import { elementName } from '../../../../../cluster/ring/address.js';
import { BULK_COLLECTION_MIN, BULK_ROWS_MIN } from '../../../../../cluster/storage/replica/limits.js';
import { BUFFER, type Durability, FSYNC, LOG, STORED } from '../../../../../cluster/storage/replica/replica.js';
import { mergeTogether } from '../../../../../cluster/storage/replica/when-known.js';
import { decodeObject } from '../../../../../cluster/versioning/codec.js';
import { joinBytes } from '../../../../../cluster/versioning/encoded.js';
import { hasSeen } from '../../../../../cluster/versioning/object.js';
import { byMode } from '../../../../run-mode.js';
import { STRICT_ROW } from '../../../../simulation/fixtures/small-cluster.js';
import type { MemoryDisk } from '../../../../simulation/world/memory-store.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { copyOfDisk, foreignObject, OpenedReplica, objectOf, PARTITIONS, partitionOfKey } from './opened-replica.js';

const OWNER = addressAt(partitionOfKey('long'), 0, 'long');
const NAMES = 400;
/** Too small to cache all rows. */
const MEMORY_BYTES = 150_000;
const ACTORS = ['ff00000000000001', 'ff00000000000002'];

const nameOf = (number: number): string => `m${String(number % NAMES).padStart(3, '0')}`;

const write = {
  from: fc.nat({ max: NAMES }),
  actor: fc.constantFrom(...ACTORS),
  /** Makes some writes older than their predecessors, as if they arrived late. */
  lag: fc.constantFrom(0, 0, 0, 5),
  isDeletion: fc.boolean(),
  durability: fc.constantFrom<Durability[]>(BUFFER, LOG, FSYNC),
};
const operations = fc.oneof(
  { weight: 8, arbitrary: fc.record({ kind: fc.constantFrom('sorted' as const, 'unsorted' as const), ...write }) },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('single' as const), ...write }) },
  { weight: 8, arbitrary: fc.record({ kind: fc.constant('advance' as const), ms: fc.constantFrom(0, 1, 2, 4, 150) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('read' as const, 'settle' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('fail' as const), fails: fc.boolean() }) },
);
type Operation = typeof operations extends fc.Arbitrary<infer One> ? One : never;

interface Write {
  readonly rows: ReadonlyMap<string, Buffer>;
  readonly durability: Durability;
  answer: 'waiting' | 'stored' | 'failed';
}

class Run {
  readonly writes: Write[] = [];
  #counter = 10;

  constructor(
    readonly opened: OpenedReplica,
    readonly forest: MerkleForest,
  ) {}

  static async on(disk?: MemoryDisk, latenciesMs: readonly number[] = [1]): Promise<Run> {
    const forest = new MerkleForest(PARTITIONS, new Keyspaces([STRICT_ROW]));
    let calls = 0;
    const latencyMs = (): number => latenciesMs[calls++ % latenciesMs.length];
    const options = { memoryBytesMax: MEMORY_BYTES, observer: forest, latencyMs, ...(disk && { disk }) };
    return new Run(await OpenedReplica.openWarm(new ManualWorld(), options), forest);
  }

  async run(operation: Operation): Promise<void> {
    const { replica, store, world } = this.opened;
    if (operation.kind === 'advance') await world.timers.advance(operation.ms);
    else if (operation.kind === 'fail') store.failWrites = operation.fails ? 'broken' : undefined;
    else if (operation.kind === 'settle') replica.flush().catch(() => undefined);
    else if ('from' in operation) {
      const { kind, from, actor, lag, isDeletion, durability } = operation;
      const length = kind === 'single' ? 1 : BULK_ROWS_MIN + (from % 30);
      const names = Array.from({ length }, (_, at) => nameOf(from + (kind === 'unsorted' ? 7 * at : at)));
      // Keeps counters unique despite the lag.
      const counter = 100 * (++this.#counter - lag) + this.#counter;
      const object = foreignObject(actor, counter, isDeletion ? '' : `v${counter}`, isDeletion);
      this.write(kind === 'sorted' ? names.sort() : names, object, durability);
    } else {
      const before = this.acknowledged(BUFFER);
      assertIncludes(await this.rows(), before, false);
    }
  }

  write(names: readonly string[], object: Buffer, durability: Durability): void {
    const write: Write = { rows: new Map(names.map((name) => [name, object])), durability, answer: 'waiting' };
    this.writes.push(write);
    const stored = (failure: Failure | undefined): void => {
      assert.equal(write.answer, 'waiting');
      write.answer = failure === undefined ? 'stored' : 'failed';
    };
    const rows = { addresses: names.map((name) => OWNER.element(name)), objects: names.map(() => object) };
    if (mergeTogether(this.opened.replica, { ...rows, isAtomic: false }, durability, { stored }) === STORED) {
      stored(undefined);
    }
  }

  /** Returns the writes acknowledged at durability `min` or higher. */
  acknowledged(min: Durability): readonly Write[] {
    return this.writes.filter(({ answer, durability }) => answer === 'stored' && durability >= min);
  }

  /** Returns a snapshot of the rows at the time of the call. */
  async rows(): Promise<Map<string, Buffer>> {
    const { replica, world } = this.opened;
    const rows = new Map<string, Buffer>();
    const take = (page: readonly { address: typeof OWNER; record: Buffer }[]): boolean => {
      for (const { address, record } of page) rows.set(elementName(address), objectOf(record));
      return true;
    };
    await world.timers.until(replica.scans.scanPartition(OWNER.partition, take, OWNER.element('m')));
    return rows;
  }

  get counted(): unknown {
    const { counts, elements, space } = this.opened.replica;
    const root = Buffer.alloc(HASH_BYTES);
    this.forest.tree(STRICT_ROW.n, OWNER.partition).writeRoot(root, 0);
    const keys = this.forest.keys(OWNER.partition);
    return {
      summary: elements.knownSummary(OWNER),
      dead: counts.dead([OWNER.partition]),
      bytes: space.bytes,
      keys,
      root,
    };
  }
}

/** Asserts that `rows` include all `writes`, and nothing else if `isExact` is set. */
function assertIncludes(rows: ReadonlyMap<string, Buffer>, writes: readonly Write[], isExact: boolean): void {
  const model = new Map<string, Buffer>();
  for (const [name, object] of writes.flatMap((one) => [...one.rows])) {
    model.set(name, joinBytes(model.get(name) ?? object, object));
  }
  if (isExact) assert.deepEqual(rows, model);
  for (const [name, object] of model) {
    const row = rows.get(name);
    assert(row !== undefined, `${name} is missing`);
    for (const [actor, counter] of decodeObject(object).clock) {
      assert(hasSeen(decodeObject(row).clock, { actor, counter }), `${name} lacks a write`);
    }
  }
}

async function diskWithLargeCollection(): Promise<MemoryDisk> {
  const run = await Run.on();
  for (let at = 0; at <= BULK_COLLECTION_MIN; at += 128) {
    const names = Array.from({ length: 128 }, (_, more) => `first${at + more}`);
    run.write(names, foreignObject(ACTORS[0], 1, 'first'), LOG);
    await run.opened.world.timers.advance(20);
  }
  return run.opened.stop();
}

test('bulk writes mixed with other operations lose no acknowledged write and keep counts correct', async (t) => {
  t.timeout(300_000);
  const disk = await diskWithLargeCollection();
  const latencies = fc.array(fc.nat({ max: 4 }), { minLength: 1, maxLength: 7 });
  const ends = fc.constantFrom('stop' as const, 'stop' as const, 'process' as const, 'power' as const);
  const steps = fc.array(operations, { minLength: 30, maxLength: 80 });
  const holds = fc.property(steps, latencies, ends, async (all, latenciesMs, end) => {
    const run = await Run.on(copyOfDisk(disk), latenciesMs);
    const { store, world } = run.opened;
    for (const operation of all) await run.run(operation);
    if (end !== 'stop') {
      const durable = run.acknowledged(end === 'power' ? FSYNC : LOG);
      assertIncludes(await (await Run.on(copyOfDisk(store.crash(end)))).rows(), durable, false);
      return;
    }
    store.failWrites = undefined;
    await world.timers.advance(2_000);
    assert(run.writes.every(({ answer }) => answer !== 'waiting'));
    const { counted } = run;
    const next = await Run.on(await run.opened.stop());
    assert.deepEqual(next.counted, counted);
    const stored = run.acknowledged(BUFFER);
    assertIncludes(await next.rows(), stored, stored.length === run.writes.length);
  });
  await t.notThrowsAsync(fc.assert(holds, { numRuns: byMode(15, 60) }));
});
