import test from 'ava';
import { loadConfigState } from '../../../../cluster/replicated-config/config-row.js';
import { CONFIG_BYTES_MAX } from '../../../../cluster/replicated-config/limits.js';
import { LIBRARIES, ReplicatedConfig } from '../../../../cluster/replicated-config/replicated-config.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { HybridClock } from '../../../../cluster/versioning/hybrid-clock.js';
import type { Peer, ReplyHandler } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import { type MemoryDisk, MemoryStore } from '../../../simulation/world/memory-store.js';
import { ManualWorld } from '../storage/disk/manual-world.js';

const PROPAGATION_MS = 100;
const RETRIED_MS = 2_000;

/** One node's function libraries and peer links. */
class Node {
  readonly links = new Map<NodeId, { isUp: boolean; readonly peer: Peer }>();
  readonly libraries: ReplicatedConfig;

  private constructor(
    readonly world: ManualWorld,
    readonly id: NodeId,
    readonly store: MemoryStore,
    kept: Awaited<ReturnType<typeof loadConfigState>>,
  ) {
    const peers = {
      get: (id: NodeId) => this.links.get(id)?.peer,
      values: () => [...this.links.values()].map(({ peer }) => peer),
    };
    const hybridClock = new HybridClock(world.timers, { floor: 0 });
    this.libraries = new ReplicatedConfig(LIBRARIES, { world, store, peers, hybridClock, self: id }, kept);
  }

  static async start(world: ManualWorld, id: string, disk?: MemoryDisk): Promise<Node> {
    const latencyMs = (): number => 2;
    const store = new MemoryStore(world.timers, disk === undefined ? { latencyMs } : { latencyMs, disk });
    return new Node(
      world,
      id.repeat(20) as NodeId,
      store,
      await world.timers.until(loadConfigState(store, 'libraries')),
    );
  }

  linkTo(other: Node): void {
    const link = { isUp: true };
    const query = (handler: ReplyHandler, request: Buffer): void => {
      if (request.readUInt8(0) !== QUERY_KIND.libraries) throw new Error('unexpected query kind');
      const answer = (reply: Buffer): void => {
        this.world.timers.after(1, () => handler.forwardReplied(peer, reply));
      };
      this.world.timers.after(1, () => {
        if (!link.isUp) handler.failed(peer, 'unreachable');
        else other.libraries.answer(this.id, request.subarray(1), answer);
      });
    };
    const address = { host: 'there', port: 17_001 };
    const peer = {
      id: other.id,
      address,
      reachable: () => link.isUp,
      isOnProbation: () => false,
      query,
    } as unknown as Peer;
    this.links.set(other.id, Object.assign(link, { peer }));
  }

  /** Source code of the node's libraries, by name. */
  get known(): Record<string, string> {
    const { versions } = this.libraries.state;
    return Object.fromEntries([...versions].flatMap(([name, { text }]) => (text ? [[name, text.toString()]] : [])));
  }

  change(changes: Record<string, string | undefined>, flushes = false): Promise<unknown> {
    const texts = Object.entries(changes).map(([name, text]) => [name, text && Buffer.from(text)] as const);
    return this.world.timers.until(this.libraries.change(new Map(texts as [string, Buffer | undefined][]), flushes));
  }
}

async function nodes(world: ManualWorld): Promise<[Node, Node, Node]> {
  const all = [await Node.start(world, 'a0'), await Node.start(world, 'b0'), await Node.start(world, 'c0')] as const;
  for (const one of all) for (const other of all) if (one !== other) one.linkTo(other);
  return [...all];
}

/** Takes a node's links down or up. When a link comes up, both ends sync. */
async function connect(node: Node, others: readonly Node[], isUp: boolean): Promise<void> {
  for (const other of others) {
    for (const [from, to] of [
      [node, other],
      [other, node],
    ] as const) {
      const link = from.links.get(to.id);
      if (link === undefined) throw new Error('there is no link');
      link.isUp = isUp;
      if (isUp) void from.libraries.syncFrom(link.peer);
    }
  }
  await node.world.timers.advance(PROPAGATION_MS);
}

test('a library is stored on every reachable node before the change is acknowledged', async (t) => {
  const world = new ManualWorld();
  const all = await nodes(world);
  t.is(await all[0].change({ a: 'one' }), undefined);
  for (const { store } of all) {
    const kept = await world.timers.until(
      loadConfigState(new MemoryStore(world.timers, { disk: store.disk }), 'libraries'),
    );
    t.is(kept.versions.get('a')?.text?.toString(), 'one');
  }
});

test('a reconnected node catches up on libraries and resurrects no deleted one', async (t) => {
  const world = new ManualWorld();
  const [a, b, offline] = await nodes(world);
  await a.change({ old: 'old', kept: 'kept', changed: 'before' });
  await connect(offline, [a, b], false);
  await b.change({ old: undefined, changed: 'after', fresh: 'fresh' });
  t.deepEqual(offline.known, { old: 'old', kept: 'kept', changed: 'before' });
  await connect(offline, [a, b], true);
  for (const node of [a, b, offline]) t.deepEqual(node.known, { kept: 'kept', changed: 'after', fresh: 'fresh' });
});

test('library changes merge after a network partition, and the last write wins', async (t) => {
  const world = new ManualWorld();
  const [a, b, alone] = await nodes(world);
  await connect(alone, [a, b], false);
  await a.change({ same: 'first', mine: 'a' });
  await world.timers.advance(10);
  await alone.change({ same: 'second', own: 'alone' });
  await connect(alone, [a, b], true);
  for (const node of [a, b, alone]) t.deepEqual(node.known, { same: 'second', mine: 'a', own: 'alone' });
});

test('a library flush reaches a reconnected node and keeps the libraries restored with it', async (t) => {
  const world = new ManualWorld();
  const [a, b, offline] = await nodes(world);
  await a.change({ old: 'old' });
  await connect(offline, [a, b], false);
  await a.change({ restored: 'restored' }, true);
  await connect(offline, [a, b], true);
  for (const node of [a, b, offline]) t.deepEqual(node.known, { restored: 'restored' });
});

test('a library update is relayed to a node that its origin cannot reach', async (t) => {
  const world = new ManualWorld();
  const [a, b, c] = await nodes(world);
  await connect(a, [c], false);
  await a.change({ far: 'away' });
  await world.timers.advance(PROPAGATION_MS);
  t.deepEqual(c.known, { far: 'away' });
  t.deepEqual(b.known, { far: 'away' });
});

test('libraries too large for one response are synced in several', async (t) => {
  const world = new ManualWorld();
  const [a, b, alone] = await nodes(world);
  await connect(alone, [a, b], false);
  const large = 'x'.repeat(CONFIG_BYTES_MAX * 0.7);
  await a.change({ one: large });
  await alone.change({ other: large });
  await connect(alone, [a, b], true);
  const fresh = await Node.start(world, 'd0');
  fresh.linkTo(a);
  await world.timers.until(fresh.libraries.syncFromAll());
  t.deepEqual(Object.keys(fresh.known).sort(), ['one', 'other']);
});

test('libraries over the total size limit are rejected, and deletion still works', async (t) => {
  const node = await Node.start(new ManualWorld(), 'a0');
  await node.change({ a: 'x'.repeat(CONFIG_BYTES_MAX - 10) });
  t.like(await node.change({ b: 'x'.repeat(10) }), { code: 'Refused' });
  t.deepEqual(Object.keys(node.known), ['a']);
  t.is(await node.change({ a: undefined }), undefined);
});

test('a failed write of the libraries is reported and retried', async (t) => {
  const world = new ManualWorld();
  const [a, b] = await nodes(world);
  b.store.failWrites = 'the disk is full';
  t.like(await a.change({ a: 'one' }), { code: 'OutcomeUnknown' });
  b.store.failWrites = undefined;
  await world.timers.advance(RETRIED_MS);
  const restarted = await Node.start(world, 'b0', b.store.disk);
  t.deepEqual(restarted.known, { a: 'one' });
  a.store.failWrites = 'the disk is full';
  t.like(await a.change({ b: 'two' }), { code: 'StoreFailed', reason: 'the disk is full' });
  await a.libraries.stop();
});
