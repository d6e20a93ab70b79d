import test from 'ava';
import { loadConfigState } from '../../../../cluster/replicated-config/config-row.js';
import { CONFIG_BYTES_MAX } from '../../../../cluster/replicated-config/limits.js';
import { LIBRARIES, ReplicatedConfig } from '../../../../cluster/replicated-config/replicated-config.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { type MemoryDisk, MemoryStore } from '../../../../cluster/storage/disk/memory-store.js';
import { HybridClock } from '../../../../cluster/versioning/hybrid-clock.js';
import type { Peer, ReplyHandler } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import { ManualWorld } from '../storage/disk/manual-world.js';

const HEARD_MS = 100;
const RETRIED_MS = 2_000;

/** The libraries of one node, and its links. */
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
    const query = (handler: ReplyHandler, question: Buffer): void => {
      if (question.readUInt8(0) !== QUERY_KIND.libraries) throw new Error('another question');
      const answer = (reply: Buffer): void => {
        this.world.timers.after(1, () => handler.forwardReplied(peer, reply));
      };
      this.world.timers.after(1, () => {
        if (!link.isUp) handler.failed(peer, 'unreachable');
        else other.libraries.answer(this.id, question.subarray(1), answer);
      });
    };
    const address = { host: 'there', port: 17_001 };
    const peer = { id: other.id, address, reachable: () => link.isUp, query } as unknown as Peer;
    this.links.set(other.id, Object.assign(link, { peer }));
  }

  /** Names and codes of the libraries that it knows. */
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

/** Takes the links of a node down, or up again as a new link is: both sides then ask. */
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
  await node.world.timers.advance(HEARD_MS);
}

test('a library is on the disk of every node that can be reached before it is answered', async (t) => {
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

test('a node that was away learns what was loaded and deleted, and brings nothing deleted back', async (t) => {
  const world = new ManualWorld();
  const [a, b, away] = await nodes(world);
  await a.change({ old: 'old', kept: 'kept', changed: 'before' });
  await connect(away, [a, b], false);
  await b.change({ old: undefined, changed: 'after', fresh: 'fresh' });
  t.deepEqual(away.known, { old: 'old', kept: 'kept', changed: 'before' });
  await connect(away, [a, b], true);
  for (const node of [a, b, away]) t.deepEqual(node.known, { kept: 'kept', changed: 'after', fresh: 'fresh' });
});

test('both sides of a parted cluster bring their changes, and the later one of the same library counts', async (t) => {
  const world = new ManualWorld();
  const [a, b, alone] = await nodes(world);
  await connect(alone, [a, b], false);
  await a.change({ same: 'first', mine: 'a' });
  await world.timers.advance(10);
  await alone.change({ same: 'second', own: 'alone' });
  await connect(alone, [a, b], true);
  for (const node of [a, b, alone]) t.deepEqual(node.known, { same: 'second', mine: 'a', own: 'alone' });
});

test('a flush deletes also what a node that was away still has, and libraries that come with it stay', async (t) => {
  const world = new ManualWorld();
  const [a, b, away] = await nodes(world);
  await a.change({ old: 'old' });
  await connect(away, [a, b], false);
  await a.change({ restored: 'restored' }, true);
  await connect(away, [a, b], true);
  for (const node of [a, b, away]) t.deepEqual(node.known, { restored: 'restored' });
});

test('news gets to a node that its source does not reach', async (t) => {
  const world = new ManualWorld();
  const [a, b, c] = await nodes(world);
  await connect(a, [c], false);
  await a.change({ far: 'away' });
  await world.timers.advance(HEARD_MS);
  t.deepEqual(c.known, { far: 'away' });
  t.deepEqual(b.known, { far: 'away' });
});

test('more than one answer has room for comes in several', async (t) => {
  const world = new ManualWorld();
  const [a, b, alone] = await nodes(world);
  await connect(alone, [a, b], false);
  const most = 'x'.repeat(CONFIG_BYTES_MAX * 0.7);
  await a.change({ one: most });
  await alone.change({ other: most });
  await connect(alone, [a, b], true);
  const fresh = await Node.start(world, 'd0');
  fresh.linkTo(a);
  await world.timers.until(fresh.libraries.syncFromAll());
  t.deepEqual(Object.keys(fresh.known).sort(), ['one', 'other']);
});

test('libraries that are too large together are refused, and one can still be deleted', async (t) => {
  const node = await Node.start(new ManualWorld(), 'a0');
  await node.change({ a: 'x'.repeat(CONFIG_BYTES_MAX - 10) });
  t.like(await node.change({ b: 'x'.repeat(10) }), { code: 'Refused' });
  t.deepEqual(Object.keys(node.known), ['a']);
  t.is(await node.change({ a: undefined }), undefined);
});

test('a store that fails is said, and what is known gets there when it writes again', async (t) => {
  const world = new ManualWorld();
  const [a, b] = await nodes(world);
  b.store.failWrites = 'the disk is full';
  t.like(await a.change({ a: 'one' }), { code: 'OutcomeUnknown' });
  b.store.failWrites = undefined;
  await world.timers.advance(RETRIED_MS);
  const again = await Node.start(world, 'b0', b.store.disk);
  t.deepEqual(again.known, { a: 'one' });
  a.store.failWrites = 'the disk is full';
  t.like(await a.change({ b: 'two' }), { code: 'StoreFailed', reason: 'the disk is full' });
  await a.libraries.stop();
});
