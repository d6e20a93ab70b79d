import test from 'ava';
import { Counters } from '../../../../../cluster/counters.js';
import type { World } from '../../../../../cluster/ports/world.js';
import { DATABASE_ROW, loadDatabases } from '../../../../../cluster/replicated-config/databases/database-row.js';
import { UNTOUCHED } from '../../../../../cluster/replicated-config/databases/database-state.js';
import { Databases } from '../../../../../cluster/replicated-config/databases/databases.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { DurableRow } from '../../../../../cluster/storage/disk/durable-row.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';

const YEAR_MS = 31_536_000_000;
const STORE_MS = 2;
type Fault = 'timeout' | 'refused' | 'unreachable';

/** One node's `Databases`. Records the flushes passed to its replica. */
class Node {
  readonly counters = new Counters();
  readonly flushed = new Map<number, number>();
  readonly peers: Peer[] = [];
  readonly databases: Databases;

  private constructor(
    readonly world: ManualWorld,
    readonly id: NodeId,
    readonly store: MemoryStore,
    readonly clock: HybridClock,
    kept: Awaited<ReturnType<typeof loadDatabases>>,
  ) {
    const peers = {
      get: (id: NodeId) => this.peers.find((peer) => peer.id === id),
      values: () => this.peers,
      onAdded: () => undefined,
      onRemoved: () => undefined,
    };
    const replica = { flushUpTo: (db: number, upTo: number) => void this.flushed.set(db, upTo) };
    const parts = {
      world: world as unknown as World,
      store,
      peers,
      replica,
      hybridClock: clock,
      counters: this.counters,
    };
    this.databases = new Databases({ ...parts, self: id, leaseMs: 0 }, kept);
  }

  /** `aheadMs` is how far this node's clock runs ahead of the others. */
  static async start(world: ManualWorld, id: string, aheadMs = 0, disk?: MemoryDisk): Promise<Node> {
    const latencyMs = (): number => STORE_MS;
    const store = new MemoryStore(world.timers, disk === undefined ? { latencyMs } : { latencyMs, disk });
    const kept = await world.timers.until(loadDatabases(store, world.log));
    const wall = { nowMs: () => world.timers.nowMs() + aheadMs, monotonicUs: () => world.timers.monotonicUs() };
    return new Node(world, id.repeat(20) as NodeId, store, new HybridClock(wall, { floor: 0 }), kept);
  }

  /** Adds a link to `other`. Its next queries fail with `faults`, in order. */
  linkTo(other: Node, faults: Fault[] = []): { up: boolean; queryCount: number } {
    const link = { up: true, queryCount: 0 };
    const query = (handler: ReplyHandler, request: Buffer): void => {
      link.queryCount++;
      const fault = link.up ? faults.shift() : 'unreachable';
      if (fault !== undefined) {
        this.world.timers.after(1, () => handler.failed(peer, fault));
        return;
      }
      if (request.readUInt8(0) !== QUERY_KIND.databases) throw new Error('unexpected query kind');
      other.databases.answer(this.id, request.subarray(1), (reply) => handler.forwardReplied(peer, reply));
    };
    const peer = {
      id: other.id,
      address: { host: 'there', port: 17_001 },
      reachable: () => link.up,
      isOnProbation: () => false,
      query,
    } as unknown as Peer;
    this.peers.push(peer);
    return link;
  }

  flush(...dbs: number[]): Promise<unknown> {
    return this.world.timers.until(this.databases.flush(dbs));
  }

  swap(a: number, b: number): Promise<unknown> {
    return this.world.timers.until(this.databases.swap(a, b));
  }
}

async function linked(world: ManualWorld, count: number): Promise<Node[]> {
  const nodes: Node[] = [];
  for (let i = 0; i < count; i++) nodes.push(await Node.start(world, `a${i}`));
  for (const a of nodes) for (const b of nodes) if (a !== b) a.linkTo(b);
  return nodes;
}

function pair<T>(nodes: readonly T[]): [T, T, T] {
  const [a, b, c] = nodes;
  if (a === undefined || b === undefined) throw new Error('two nodes are needed');
  return [a, b, c ?? b];
}

test('a flush is stored on every reachable node before it is acknowledged', async (t) => {
  const world = new ManualWorld();
  const nodes = await linked(world, 3);
  const [first] = pair(nodes);
  const upTo = await first.flush(0, 2);
  t.is(typeof upTo, 'number');
  for (const { databases, flushed, store, clock } of nodes) {
    t.deepEqual([...flushed], [
      [0, upTo],
      [2, upTo],
    ] as [number, number][]);
    t.is(databases.flushedUpTo(1), 0);
    t.true(clock.next() > Number(upTo), 'new counters exceed the watermark');
    const kept = await world.timers.until(
      loadDatabases(new MemoryStore(world.timers, { disk: store.disk }), world.log),
    );
    t.is(kept.state.watermarks[2], Number(upTo));
  }
});

test('a flush watermark exceeds every counter issued by a node with a faster clock', async (t) => {
  const world = new ManualWorld();
  const slow = await Node.start(world, 'a0');
  const fast = await Node.start(world, 'b0', 20_000);
  slow.linkTo(fast);
  const minted = fast.clock.next();
  t.true(Number(await slow.flush(0)) > minted);
});

test('repeated flushes do not push the clocks ahead', async (t) => {
  const world = new ManualWorld();
  const [first] = pair(await linked(world, 2));
  let upTo = 0;
  for (let i = 0; i < 200; i++) upTo = Number(await first.flush(0));
  t.true(upTo / 1000 - world.timers.nowMs() < 1_000);
});

test('a node learns of a missed flush from the first query on a link, in either direction', async (t) => {
  for (const requester of ['the one that knows', 'the one that does not']) {
    const world = new ManualWorld();
    const knows = await Node.start(world, 'a0');
    const missed = await Node.start(world, 'b0');
    const upTo = await knows.flush(4);
    await knows.swap(1, 2);
    const [from, to] = requester === 'the one that knows' ? [knows, missed] : [missed, knows];
    from.linkTo(to);
    const [peer] = from.peers;
    if (peer) from.databases.greet(peer);
    t.deepEqual([...missed.flushed], [[4, upTo]] as [number, number][], 'applied synchronously on receipt');
    t.is(missed.databases.stored(1), 2);
    await world.timers.advance(50);
  }
});

test('a flush is relayed to nodes that its origin cannot reach', async (t) => {
  const world = new ManualWorld();
  const [a, b, c] = pair([await Node.start(world, 'a0'), await Node.start(world, 'b0'), await Node.start(world, 'c0')]);
  a.linkTo(b);
  b.linkTo(c);
  const upTo = await a.flush(0);
  await world.timers.advance(20);
  t.is(c.flushed.get(0), Number(upTo));
});

test('a flush query that times out is retried while the peer is reachable', async (t) => {
  const world = new ManualWorld();
  const [a, b] = pair([await Node.start(world, 'a0'), await Node.start(world, 'b0')]);
  const link = a.linkTo(b, ['timeout', 'timeout']);
  t.is(typeof (await a.flush(0)), 'number');
  t.is(link.queryCount, 4, 'one read, two retries and one update');
  link.up = false;
  t.is(typeof (await a.flush(0)), 'number', 'an unreachable peer is not awaited');
});

test('a flush applies immediately even if the clock of its origin is years off', async (t) => {
  for (const aheadMs of [3 * YEAR_MS, -3 * YEAR_MS]) {
    const world = new ManualWorld();
    const wrong = await Node.start(world, 'a0', aheadMs);
    const node = await Node.start(world, 'b0');
    const minted = node.clock.next();
    wrong.linkTo(node);
    const upTo = Number(await wrong.flush(0));
    t.is(node.flushed.get(0), upTo);
    t.true(upTo > minted);
    t.true(node.clock.next() > upTo);
  }
});

test('a failed write of the database state is logged and retried', async (t) => {
  const world = new ManualWorld();
  const [a, b] = pair(await linked(world, 2));
  b.store.failWrites = 'the disk is full';
  t.like(await a.flush(0), {
    code: 'OutcomeUnknown',
    reason: 'there:17001 has not stored the change yet: its store failed',
  });
  t.deepEqual(b.databases.unswept(), [], 'a flush is not swept until it is stored');
  b.store.failWrites = undefined;
  await world.timers.advance(2_000);
  t.is(b.databases.unswept().length, 1);
  a.store.failWrites = 'the disk is full';
  t.like(await a.flush(0), { code: 'StoreFailed', reason: 'the disk is full' });
  await a.databases.stop();
});

test('flushes, swaps and sweep progress are restored at startup', async (t) => {
  const world = new ManualWorld();
  const first = await Node.start(world, 'a0');
  const upTo = await first.flush(0, 1);
  await first.swap(0, 7);
  const [swept] = first.databases.unswept();
  if (swept) await world.timers.until(first.databases.markSwept([swept]));
  await world.timers.until(first.databases.stop());
  const second = await Node.start(world, 'a0', 0, first.store.disk);
  t.deepEqual([...second.flushed], [
    [0, upTo],
    [1, upTo],
  ] as [number, number][]);
  t.is(second.databases.stored(0), 7);
  t.deepEqual(second.databases.unswept(), [{ db: 1, upTo: Number(upTo) }]);
  t.true(second.clock.next() > Number(upTo));
});

test('loading a damaged database row fails', async (t) => {
  const world = new ManualWorld();
  const store = new MemoryStore(world.timers, { latencyMs: () => 1 });
  const row = new DurableRow(
    store,
    DATABASE_ROW,
    () => ({ state: UNTOUCHED, swept: [] }),
    () => undefined,
  );
  await world.timers.until(row.save());
  const error = await world.timers.until(loadDatabases(store, world.log).catch((reason: Error) => reason.message));
  t.is(error, 'the stored databases row is damaged');
});

test('a malformed database request gets an empty response', async (t) => {
  const node = await Node.start(new ManualWorld(), 'a0');
  const answers: Buffer[] = [];
  node.databases.answer('b0'.repeat(20) as NodeId, Buffer.from('nonsense'), (reply) => answers.push(reply));
  t.deepEqual(answers, [Buffer.alloc(0)]);
});
