/**
 * Reaps tombstones before the grace period ends if `maxmemory` bounds the data, because they would fill the node. They
 * are reaped within seconds, once all primaries hold them and no other node has the key (README.md). Otherwise,
 * tombstones are only unloaded from memory.
 */

import { CLEANED_PER_UNIT } from '../../background/limits.js';
import { BackgroundLoop } from '../../background/loop.js';
import type { Throttle } from '../../background/throttle.js';
import { addTo } from '../../bytes/add-to.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { TombstoneVersion } from '../../storage/cache/cached-tombstones.js';
import { ENTRY_OVERHEAD_BYTES } from '../../storage/cache/limits.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { Replica } from '../../storage/replica/replica.js';
import {
  EARLY_FULL_SHARE_MAX,
  EARLY_IDLE_MS,
  EARLY_ROUND_MS,
  EARLY_SHARE_MAX,
  STORED_DEAD_IGNORED_SHARE,
  STORED_DEAD_MIN,
  STORED_DEAD_SHARE,
} from './limits.js';
import { splitIntoRequests } from './reap-request.js';
import type { ReapingRounds } from './reaping-rounds.js';

export class EarlyReaper extends BackgroundLoop {
  readonly #clock: World['clock'];
  /** The tombstones that wait for an absent node, by partition, as of its last scan. */
  readonly #staying = new Map<Partition, number>();

  constructor(
    { clock, timers }: Pick<World, 'clock' | 'timers'>,
    private readonly replica: Replica,
    private readonly keyspaces: Keyspaces,
    private readonly rounds: ReapingRounds,
    private readonly throttle: Throttle,
    private readonly isOn: () => boolean,
  ) {
    super(timers);
    this.#clock = clock;
  }

  protected async run(): Promise<void> {
    let tidiedUs = this.#clock.monotonicUs();
    for (let pauseMs = EARLY_ROUND_MS; await this.pause.sleep(pauseMs);) {
      const isOn = this.isOn();
      // Counted before the round, so that newer tombstones do not seem to be missing from memory.
      const dead = isOn ? this.#countDead() : undefined;
      const share = this.replica.space.isFull ? EARLY_FULL_SHARE_MAX : EARLY_SHARE_MAX;
      pauseMs = dead ? Math.max(EARLY_ROUND_MS, (await this.#runRound(dead)) / 1000 / share) : EARLY_IDLE_MS;
      try {
        await (dead ? this.#fetchStored(dead) : this.#unloadDead());
        if (isOn && this.#clock.monotonicUs() - tidiedUs < EARLY_IDLE_MS * 1000) continue;
        tidiedUs = this.#clock.monotonicUs();
        await this.#tidy(isOn);
      } catch (error) {
        // Store errors are reported by the read and write paths.
        if (!(error instanceof StoreError)) throw error;
        pauseMs = EARLY_IDLE_MS;
      }
    }
  }

  async #unloadDead(): Promise<void> {
    for (let isDone = false; !isDone;)
      isDone = this.replica.space.tombstones.dropUnused() || !(await this.pause.sleep(0));
  }

  /**
   * Reclaims the memory that tombstones used. Forces a checkpoint if needed, because the journal would otherwise pin
   * them for two minutes.
   */
  async #tidy(isOn: boolean): Promise<void> {
    const { space } = this.replica;
    if (space.tombstones.needsCheckpoint && !this.pause.isStopped) {
      await this.replica.flush();
      // The journal releases its entries gradually, so wait before unloading.
      if (!isOn && (await this.pause.sleep(EARLY_ROUND_MS))) await this.#unloadDead();
    }
    while (space.shrink()) if (!(await this.pause.sleep(0))) return;
  }

  /**
   * Reloads tombstones that left memory before they could be reaped. They would otherwise take space from live keys
   * until the grace period ends.
   */
  async #fetchStored(deadBefore: ReadonlyMap<Partition, number>): Promise<void> {
    const { replica, rounds } = this;
    const { memoryBytesMax, scans, space } = replica;
    const partitions = [...deadBefore.keys()];
    const tombstoneBytes = Math.max(
      ENTRY_OVERHEAD_BYTES,
      space.deadBytes / Math.max(1, replica.counts.dead(rounds.heldPartitions())),
    );
    // Tombstones already in memory count against the budget. If they cannot be reaped, loading more would not help.
    const found = partitions.reduce((sum, partition) => sum + space.tombstones.foundIn(partition), 0);
    let budgetBytes = memoryBytesMax * STORED_DEAD_SHARE - found * tombstoneBytes;
    const ignored = (memoryBytesMax * STORED_DEAD_IGNORED_SHARE) / partitions.length / tombstoneBytes;
    for (const [partition, dead] of deadBefore) {
      if (budgetBytes <= 0 || this.pause.isStopped) return;
      const stored = dead - space.tombstones.foundIn(partition) - (this.#staying.get(partition) ?? 0);
      if (stored < Math.min(STORED_DEAD_MIN, ignored)) continue;
      let staying = 0;
      await scans.scanPartition(partition, async (rows) => {
        for (const { address, record } of rows) {
          if (isLiveRecord(record)) continue;
          if (rounds.awaitsAbsent(address)) staying++;
          else if (!space.isCached(address)) {
            budgetBytes -= ENTRY_OVERHEAD_BYTES + address.key.length + record.length;
            replica.load(address, { loaded: () => undefined });
          }
        }
        return budgetBytes > 0 && this.#admit(rows.length);
      });
      this.#staying.set(partition, staying);
    }
  }

  /** The number of tombstones in each partition that this node reaps. */
  #countDead(): Map<Partition, number> {
    const { replica, rounds } = this;
    for (const partition of this.#staying.keys()) if (!rounds.isInOutage(partition)) this.#staying.delete(partition);
    const partitions = rounds.ownPartitions().filter((partition) => replica.serves(partition));
    return new Map(partitions.map((partition) => [partition, replica.counts.dead([partition])]));
  }

  /** Reaps the tombstones found in memory. Returns the time spent scanning, in µs. */
  async #runRound(partitions: ReadonlyMap<Partition, number>): Promise<number> {
    const isWanted = (partition: Partition): boolean => partitions.has(partition);
    const mustStay = (address: Address): boolean => this.rounds.awaitsAbsent(address);
    let busyUs = 0;
    for (;;) {
      const startedUs = this.#clock.monotonicUs();
      const batch = this.replica.space.tombstones.scanStep(isWanted, mustStay);
      busyUs += this.#clock.monotonicUs() - startedUs;
      if (batch === undefined) return busyUs;
      if (!(await this.#admit(batch.length))) return busyUs;
      // Reap concurrently, so that the deletions share one store batch.
      await Promise.all(Array.from(byPartition(batch), ([partition, versions]) => this.#reap(partition, versions)));
    }
  }

  /** Bypasses the throttle while memory is tight, or tombstones would accumulate faster than they are reaped. */
  #admit(versions: number): Promise<boolean> {
    if (versions === 0 || this.replica.space.isTight) return this.pause.sleep(0);
    return this.throttle.admit('reaping', Math.ceil(versions / CLEANED_PER_UNIT));
  }

  async #reap(partition: Partition, versions: readonly TombstoneVersion[]): Promise<void> {
    for (const n of this.keyspaces.ns) {
      const ofN = versions.filter(({ address }) => this.keyspaces.ofRow(address).n === n);
      // Send concurrently, so that the requests share fsyncs.
      await Promise.all(Array.from(splitIntoRequests(ofN), (batch) => this.rounds.reap(partition, n, batch, true)));
    }
  }
}

function byPartition(versions: readonly TombstoneVersion[]): Map<Partition, TombstoneVersion[]> {
  const byPartition = new Map<Partition, TombstoneVersion[]>();
  for (const version of versions) {
    addTo(byPartition, version.address.partition, version);
  }
  return byPartition;
}
