import test from 'ava';
import type { PeerSet } from '../../../../../cluster/membership/peers.js';
import type { Routes } from '../../../../../cluster/placement/routes.js';
import type { Target } from '../../../../../cluster/placement/target.js';
import { ExpiryNotifier } from '../../../../../cluster/repair/tombstones/expiry-notifier.js';
import { Partitioner } from '../../../../../cluster/ring/partitioner.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import { addressAt } from '../../../address-at.js';

const IDS = ['a', 'b', 'c'] as NodeId[];

/** Three nodes, initially disconnected, that form every key's preference list. */
class Cluster {
  readonly events: string[] = [];
  nowMs = 1_000;
  readonly #nodes = new Map<NodeId, ExpiryNotifier>();
  readonly #up = new Set<string>();
  readonly #linkListeners = new Map<string, ((isUp: boolean) => void)[]>();

  /** Starts a node with empty state. */
  start(id: NodeId): ExpiryNotifier {
    const others = IDS.filter((other) => other !== id);
    const peers = new Map(others.map((other) => [other, this.#peer(id, other)]));
    const set = {
      get: (other: NodeId) => peers.get(other),
      values: () => peers.values(),
      onAdded: (added: (peer: Peer) => void) => {
        for (const peer of peers.values()) added(peer);
      },
    } as unknown as PeerSet;
    const targets = IDS.map((other): Target => ({ id: other, peer: peers.get(other) }));
    const routes = { placement: () => ({ targets }), partitioner: new Partitioner(16) } as unknown as Routes;
    const world = { clock: { nowMs: () => this.nowMs }, timers: { endOfTick: queueMicrotask } };
    const node = new ExpiryNotifier(world as never, set, routes, { ofRow: () => ({ n: 3 }) } as never, id);
    node.setListener(({ key }) => this.events.push(`${id} ${key}`));
    this.#nodes.set(id, node);
    return node;
  }

  #peer(from: NodeId, to: NodeId): Peer {
    const listeners: ((isUp: boolean) => void)[] = [];
    this.#linkListeners.set(from + to, listeners);
    const peer = {
      id: to,
      reachable: () => this.#up.has(from + to),
      onReachableChange: (callback: (isUp: boolean) => void) => listeners.push(callback),
      query: (handler: ReplyHandler, request: Buffer) => {
        const answer = (reply: Buffer): void => handler.forwardReplied(peer as never, reply);
        if (this.#up.has(from + to)) this.#nodes.get(to)?.answer(from, request.subarray(1), answer);
        else handler.failed(peer as never, 'unreachable');
      },
    };
    return peer as unknown as Peer;
  }

  /** Sets all links of a node up or down. */
  link(id: NodeId, isUp: boolean): void {
    for (const other of IDS) {
      for (const way of other === id ? [] : [id + other, other + id]) {
        if (isUp) this.#up.add(way);
        else this.#up.delete(way);
        for (const callback of this.#linkListeners.get(way) ?? []) callback(isUp);
      }
    }
  }

  /** Expires the key on each given replica. Returns the emitted events as "node key". */
  async expire(key: string, expiryMs: number, replicas: readonly (ExpiryNotifier | undefined)[]): Promise<string[]> {
    for (const replica of replicas) {
      replica?.keyExpired(addressAt(0, 0, key), expiryMs);
      await new Promise((resolve) => setImmediate(resolve));
    }
    return this.events.splice(0);
  }
}

test('exactly one node emits an expiry event, whichever replicas expire the key and in any order', async (t) => {
  const cluster = new Cluster();
  const [a, b, c] = IDS.map((id) => cluster.start(id));
  for (const id of IDS) cluster.link(id, true);
  t.deepEqual(await cluster.expire('k', 2_000, [a, b, c]), ['a k']);
  t.deepEqual(await cluster.expire('l', 2_000, [c, b, a]), ['a l']);
  // The same key, rewritten with a later expiry.
  t.deepEqual(await cluster.expire('k', 3_000, [b, c]), ['a k']);
  cluster.link('a' as NodeId, false);
  t.deepEqual(await cluster.expire('m', 4_000, [c, b]), ['b m']);
});

test('a restarted node emits events for later expiries, even of keys that it lacks', async (t) => {
  const cluster = new Cluster();
  const [, b, c] = IDS.map((id) => cluster.start(id));
  for (const id of IDS) cluster.link(id, true);
  cluster.link('a' as NodeId, false);
  cluster.nowMs = 5_000;
  t.deepEqual(await cluster.expire('away', 4_900, [b]), ['b away']);
  const back = cluster.start('a' as NodeId);
  cluster.nowMs = 5_100;
  cluster.link('a' as NodeId, true);
  // The restarted node and another replica expire the key late. The event must not repeat.
  t.deepEqual(await cluster.expire('away', 4_900, [back, c]), []);
  t.deepEqual(await cluster.expire('between', 5_050, [b, back, c]), ['b between']);
  t.deepEqual(await cluster.expire('later', 5_200, [b, c]), ['a later']);
  t.deepEqual(await cluster.expire('later', 5_200, [back]), []);
});

test('a node without an expiry listener leaves the event to the next node', async (t) => {
  const cluster = new Cluster();
  const [a, b, c] = IDS.map((id) => cluster.start(id));
  for (const id of IDS) cluster.link(id, true);
  a?.setListener(undefined);
  t.deepEqual(await cluster.expire('k', 2_000, [c, b]), ['b k']);
});

test('a single node still announces an earlier expiry after a second node has joined', async (t) => {
  let nowMs = 1_000;
  const peers: Peer[] = [];
  const added: ((peer: Peer) => void)[] = [];
  const set = { get: () => undefined, values: () => peers, onAdded: added.push.bind(added) } as unknown as PeerSet;
  const routes = { placement: () => ({ targets: [{ id: IDS[0] }] }) } as unknown as Routes;
  const world = { clock: { nowMs: () => nowMs }, timers: { endOfTick: queueMicrotask } };
  const node = new ExpiryNotifier(world as never, set, routes, { ofRow: () => ({ n: 1 }) } as never, IDS[0]);
  const events: string[] = [];
  node.setListener(({ key }) => events.push(key));
  nowMs = 3_000;
  peers.push({ id: IDS[1], onReachableChange: (changed: (isUp: boolean) => void) => changed(true) } as unknown as Peer);
  added[0](peers[0]);
  node.keyExpired(addressAt(0, 0, 'k'), 2_000);
  await new Promise((resolve) => setImmediate(resolve));
  t.deepEqual(events, ['k']);
});
