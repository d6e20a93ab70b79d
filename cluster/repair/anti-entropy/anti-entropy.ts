/**
 * Anti-entropy (Dynamo §4.7). Every `periodMs` this node compares its Merkle trees with those of a random peer, and
 * repairs the differences. One exchange runs at a time.
 */
import { Pause } from '../../background/pause.js';
import type { BackgroundTask } from '../../background/task.js';
import type { Timer } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND, type Queries } from '../../wire/queries.js';
import { Exchange, type ExchangeReport, nodesSharingTrees, pageUnits, sharedTrees } from './exchange.js';
import type { ExchangeNode } from './exchange-node.js';
import { LeafKeyServer } from './leaf-keys.js';
import { HASH_BYTES } from './merkle-tree.js';
import { serveTreeNodes } from './tree-nodes.js';

/** The latest exchange that this node initiated for a partition. */
export interface LastExchange {
  readonly peer: NodeId;
  readonly atMs: number;
  /** Numbers of keys pushed to the peer, pulled from it, and left unrepaired. */
  readonly pushed: number;
  readonly pulled: number;
  readonly failed: number;
}

export interface PartitionSync {
  readonly partition: Partition;
  /** Whether the partition's Merkle trees are fully built. */
  readonly built: boolean;
  /** Keys in the trees, including tombstones. */
  readonly keys: number;
  /**
   * A hash of everything that the replica holds of the partition, in 16 hex digits. It is equal for replicas with the
   * same keys.
   */
  readonly root: string;
  readonly last: LastExchange | undefined;
}

export class AntiEntropy implements BackgroundTask {
  readonly #pause: Pause;
  readonly #last = new Map<Partition, LastExchange>();
  #timer: Timer | undefined;
  /** Resolves when the exchanges begun so far have ended. */
  #running: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #stopped = false;

  /** With `periodMs` 0 only `exchangeNow` runs exchanges. */
  constructor(
    private readonly node: ExchangeNode,
    private readonly periodMs: number,
  ) {
    this.#pause = new Pause(node.world.timers);
  }

  registerQueries(queries: Queries): void {
    const { world, replica, forest, throttle } = this.node;
    queries.on(QUERY_KIND.treeNodes, serveTreeNodes(forest));
    const leafKeys = new LeafKeyServer(world, replica, forest, (leaves, requester) =>
      throttle.admit('exchange', pageUnits(this.node, leaves, requester)),
    );
    queries.on(QUERY_KIND.leafKeys, leafKeys.answer);
  }

  start(): void {
    if (this.periodMs === 0) return;
    const { timers, random } = this.node.world;
    // The first delay is random, so that nodes that were started together do not exchange at the same moment.
    this.#timer = timers.after(1 + random.below(this.periodMs), () => {
      this.#tick();
      this.#timer = timers.every(this.periodMs, () => this.#tick());
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.stop();
    this.#pause.stop();
    await this.#running;
  }

  /** Returns the sync state of all partitions, or just of `only`. */
  status(only?: Partition): PartitionSync[] {
    const { forest } = this.node;
    const partitions = Array.from({ length: forest.partitionCount }, (_, i) => i as Partition);
    return partitions
      .filter((partition) => only === undefined || partition === only)
      .map((partition) => ({
        partition,
        built: forest.isBuilt(partition),
        keys: forest.keys(partition),
        root: this.#root(partition),
        last: this.#last.get(partition),
      }));
  }

  /**
   * Runs anti-entropy with each reachable node sequentially, for all shared partitions or just `only`. Never rejects.
   */
  async exchangeNow(only?: Partition): Promise<ExchangeReport[]> {
    const reports = this.#partners(only).map((peer) => this.#enqueue(peer, only));
    return Promise.all(reports);
  }

  /**
   * Compares and repairs all rows shared with `peer`, including recent writes. Resolves to whether all were compared
   * and repaired, for each N that `isRequired`. Never rejects.
   */
  async compareAll(peer: Peer, isRequired: (n: number) => boolean = () => true): Promise<boolean> {
    const all = sharedTrees(this.node, peer.id, undefined, true).filter(({ n }) => isRequired(n)).length;
    const { fault, partitions, trees } = await this.#enqueue(peer, undefined, 0);
    return fault === undefined && trees.length === all && [...partitions.values()].every(({ failed }) => failed === 0);
  }

  /**
   * Runs `compareAll` with every reachable node that shares rows. Resolves to the number of comparisons that did not
   * finish.
   */
  async compareWithAll(): Promise<number> {
    const results = await Promise.all(this.#partners().map((peer) => this.compareAll(peer)));
    return results.filter((isSame) => !isSame).length + (this.status().every(({ built }) => built) ? 0 : 1);
  }

  #tick(): void {
    if (this.#waiting > 0) return;
    const partners = this.#partners();
    const peer = partners[partners.length < 2 ? 0 : this.node.world.random.below(partners.length)];
    if (peer !== undefined) void this.#enqueue(peer);
  }

  #partners(only?: Partition): Peer[] {
    if (this.#stopped) return [];
    const sharing = nodesSharingTrees(this.node, only);
    return [...this.node.peers.values()].filter((peer) => peer.reachable() && sharing.has(peer.id));
  }

  #enqueue(peer: Peer, only?: Partition, recentMs?: number): Promise<ExchangeReport> {
    this.#waiting++;
    const exchanged = this.#running.then(() => this.#exchange(peer, only, recentMs));
    this.#running = exchanged;
    return exchanged;
  }

  async #exchange(peer: Peer, only?: Partition, recentMs?: number): Promise<ExchangeReport> {
    const shared = sharedTrees(this.node, peer.id, only);
    const report = await new Exchange(this.node, peer, this.#pause, recentMs).run(shared);
    this.#waiting--;
    this.#record(report);
    return report;
  }

  #record({ peer, atMs, partitions, fault }: ExchangeReport): void {
    const { counters, world } = this.node;
    let repaired = 0;
    for (const [partition, totals] of partitions) {
      this.#last.set(partition, { peer, atMs, ...totals });
      repaired += totals.pushed + totals.pulled;
    }
    if (fault === undefined) counters.exchanges++;
    else counters.exchanges_broken_off++;
    const level = repaired > 0 ? 'info' : 'debug';
    world.log[level]({ node: peer, repaired, ...(fault !== undefined && { fault }) }, 'anti-entropy exchange ended');
  }

  #root(partition: Partition): string {
    const { forest } = this.node;
    const sum = Buffer.alloc(HASH_BYTES);
    const root = Buffer.alloc(HASH_BYTES);
    for (const n of forest.ns) {
      forest.tree(n, partition).writeRoot(root, 0);
      for (let i = 0; i < HASH_BYTES; i++) sum[i] ^= root[i];
    }
    return sum.toString('hex');
  }
}
