/**
 * Decides which keys this node reports when a client scans each node separately, as in Redis Cluster: the keys of the
 * partitions it coordinates. While all nodes agree on reachability, exactly one node reports each key.
 */
import type { BackgroundTask } from '../../background/task.js';
import type { Routes } from '../../placement/routes.js';
import { firstReachable, isReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import { LED_MEMORY_US, LED_POLL_MS, UNREACHED_US } from './limits.js';

export class Leadership implements BackgroundTask {
  readonly #startedUs: number;
  /** Peers that have been reachable at some time since startup. */
  readonly #reached = new Set<Target['id']>();
  /** When this node last coordinated each partition, or -Infinity if never. */
  readonly #ledUs: Float64Array;
  #timer: Timer | undefined;

  /** `n` is the default keyspace's N, as shown by `CLUSTER SLOTS`. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly routes: Routes,
    private readonly n: number,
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

  /** Whether this node coordinates the partition, that is, is the first reachable node that serves it. */
  isLeader(partition: Partition): boolean {
    const { targets } = this.routes.placement(partition, this.n);
    const first = firstReachable(targets, targets.length);
    return first !== undefined && first.peer === undefined;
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

  #poll(): void {
    const nowUs = this.world.clock.monotonicUs();
    for (const partition of this.routes.own(this.n)) {
      const { targets, ownPosition } = this.routes.placement(partition, this.n);
      const before = targets.slice(0, ownPosition);
      for (const target of before) if (isReachable(target)) this.#reached.add(target.id);
      if (before.some(isReachable)) continue;
      // A node that has just started appears to coordinate all its partitions until it reaches its peers.
      const isConfirmed = nowUs - this.#startedUs >= UNREACHED_US || before.every(({ id }) => this.#reached.has(id));
      if (isConfirmed) this.#ledUs[partition] = nowUs;
    }
  }
}
