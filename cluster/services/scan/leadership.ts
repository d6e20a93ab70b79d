/**
 * The keys that this node shows if a client asks every node for its own, as in Redis Cluster: those of the partitions
 * that it coordinates. While all nodes agree, each key belongs to one node.
 */
import type { BackgroundTask } from '../../background/task.js';
import type { Routes } from '../../placement/routes.js';
import { firstReachable, isReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import { LED_LOOK_MS, LED_MEMORY_US, UNREACHED_US } from './limits.js';

export class Leadership implements BackgroundTask {
  readonly #startedUs: number;
  /** Other nodes that were reached since the start. */
  readonly #reached = new Set<Target['id']>();
  /** By partition: when this node last coordinated it. -Infinity: never. */
  readonly #ledUs: Float64Array;
  #timer: Timer | undefined;

  /** `n`: of the default keyspace, as `CLUSTER SLOTS` shows it. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly routes: Routes,
    private readonly n: number,
  ) {
    this.#startedUs = world.clock.monotonicUs();
    this.#ledUs = new Float64Array(routes.partitionCount).fill(Number.NEGATIVE_INFINITY);
  }

  start(): void {
    this.#timer = this.world.timers.every(LED_LOOK_MS, () => this.#look());
  }

  stop(): Promise<void> {
    this.#timer?.stop();
    return Promise.resolve();
  }

  /** Whether this node coordinates the partition: it is the first reachable one of those that serve it. */
  leads(partition: Partition): boolean {
    const { targets } = this.routes.placement(partition, this.n);
    const first = firstReachable(targets, targets.length);
    return first !== undefined && first.peer === undefined;
  }

  /**
   * The same, or it did so recently. A scan of all nodes takes time. If a partition moves from a node that is not
   * scanned yet to one that already is, its keys would be missed.
   */
  ledOfLate(partition: Partition): boolean {
    const sinceUs = this.world.clock.monotonicUs() - (this.#ledUs[partition] ?? Number.NEGATIVE_INFINITY);
    return sinceUs < LED_MEMORY_US || this.leads(partition);
  }

  led(): readonly Partition[] {
    const all = Array.from({ length: this.routes.partitionCount }, (_, partition) => partition as Partition);
    return all.filter((partition) => this.leads(partition));
  }

  #look(): void {
    const nowUs = this.world.clock.monotonicUs();
    for (const partition of this.routes.own(this.n)) {
      const { targets, ownPlace } = this.routes.placement(partition, this.n);
      const before = targets.slice(0, ownPlace);
      for (const target of before) if (isReachable(target)) this.#reached.add(target.id);
      if (before.some(isReachable)) continue;
      // A node that has just started leads all partitions until it reaches the others.
      const isSure = nowUs - this.#startedUs >= UNREACHED_US || before.every(({ id }) => this.#reached.has(id));
      if (isSure) this.#ledUs[partition] = nowUs;
    }
  }
}
