/**
 * Decides which keys this node reports when a client scans each node separately, as in Redis Cluster: the keys of the
 * partitions it leads. While all nodes agree on the leaders, exactly one node reports each key.
 */
import type { BackgroundTask } from '../../background/task.js';
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { firstReachable, isReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { LeaderView } from '../../quorum/eligibility/leader-view.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { LED_MEMORY_US, LED_POLL_MS, UNREACHED_US } from './limits.js';

export class Leadership implements BackgroundTask {
  readonly #startedUs: number;
  /** Peers that have been reachable at some time since startup. */
  readonly #reached = new Set<Target['id']>();
  /** When this node last coordinated each partition, or -Infinity if never. */
  readonly #ledUs: Float64Array;
  #timer: Timer | undefined;

  /** `keyspace` is the default one, whose leaders `CLUSTER SLOTS` shows. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly routes: Routes,
    private readonly leaders: Pick<LeaderView, 'leaderOf'>,
    private readonly keyspace: Pick<KeyspaceRow, 'n' | 'prefix'>,
  ) {
    this.#startedUs = world.clock.monotonicUs();
    this.#ledUs = new Float64Array(routes.partitionCount).fill(Number.NEGATIVE_INFINITY);
  }

  start(): void {
    this.#timer = this.world.timers.every(LED_POLL_MS, () => this.#poll());
  }

  stop(): Promise<void> {
    this.#timer?.stop();
    return Promise.resolve();
  }

  /**
   * The node to which clients should send the partition's commands: its leader, or the first reachable node while there
   * is no reachable leader. Claims on single prefixes are ignored.
   */
  leaderOf(partition: Partition, { n, prefix } = this.keyspace): Target | undefined {
    const placement = this.routes.placement(partition, n);
    const leader = this.leaders.leaderOf(placement, new Address(partition, 0, prefix));
    const { targets } = placement;
    return leader !== undefined && isReachable(leader) ? leader : firstReachable(targets, targets.length);
  }

  /**
   * The master that `CLUSTER SLOTS` shows. A reachable node that leads nothing for now keeps its first partition, because
   * a cluster client that does not know it would leave it out of every later scan.
   */
  masterOf(partition: Partition): Target | undefined {
    const leader = this.leaderOf(partition);
    const owner = this.#ownerOf(partition);
    if (leader?.id === owner.id || !isReachable(owner)) return leader;
    for (let other = 0 as Partition; other < this.routes.partitionCount; other++) {
      const ownsEarlier = other < partition && this.#ownerOf(other).id === owner.id;
      if (ownsEarlier || this.leaderOf(other)?.id === owner.id) return leader;
    }
    return owner;
  }

  isLeader(partition: Partition): boolean {
    const master = this.masterOf(partition);
    return master !== undefined && master.peer === undefined;
  }

  /**
   * Whether this node coordinates the partition or did so recently. Scanning all nodes takes time, and would otherwise
   * miss a partition that moves from an unscanned node to a scanned one.
   */
  ledRecently(partition: Partition): boolean {
    const sinceUs = this.world.clock.monotonicUs() - (this.#ledUs[partition] ?? Number.NEGATIVE_INFINITY);
    return sinceUs < LED_MEMORY_US || this.isLeader(partition);
  }

  led(): readonly Partition[] {
    const all = Array.from({ length: this.routes.partitionCount }, (_, partition) => partition as Partition);
    return all.filter((partition) => this.isLeader(partition));
  }

  #ownerOf(partition: Partition): Target {
    return this.routes.placement(partition, this.keyspace.n).targets[0];
  }

  #poll(): void {
    const nowUs = this.world.clock.monotonicUs();
    for (const partition of this.routes.own(this.keyspace.n)) {
      const { targets, ownPosition } = this.routes.placement(partition, this.keyspace.n);
      const before = targets.slice(0, ownPosition);
      for (const target of before) if (isReachable(target)) this.#reached.add(target.id);
      if (!this.isLeader(partition)) continue;
      // A node that has just started appears to coordinate all its partitions until it reaches its peers.
      const isConfirmed = nowUs - this.#startedUs >= UNREACHED_US || before.every(({ id }) => this.#reached.has(id));
      if (isConfirmed) this.#ledUs[partition] = nowUs;
    }
  }
}
