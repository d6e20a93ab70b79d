/**
 * Forgets versions of dead keys early when keys are evicted, because the cache would soon contain nothing else. It
 * forgets them within seconds, once all primaries hold them and no other node has anything of the key (README.md). Elsewhere they only
 * leave memory.
 */

import type { Governor } from '../../background/governor.js';
import { BackgroundLoop } from '../../background/loop.js';
import { addTo } from '../../bytes/add-to.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import type { DeadVersion } from '../../storage/cache/dead-versions.js';
import { ENTRY_OVERHEAD_BYTES } from '../../storage/cache/limits.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { Replica } from '../../storage/replica/replica.js';
import {
  EARLY_IDLE_MS,
  EARLY_ROUND_MS,
  EARLY_SHARE_MAX,
  EXPIRED_A_UNIT,
  STORED_DEAD_MIN,
  STORED_DEAD_SHARE,
} from './limits.js';
import { cutToQuestions } from './reap-question.js';
import type { ReapingRounds } from './rounds.js';

export class EarlyReaper extends BackgroundLoop {
  readonly #clock: World['clock'];

  /** `isOn`: whether keys are being evicted now. */
  constructor(
    { clock, timers }: Pick<World, 'clock' | 'timers'>,
    private readonly replica: Replica,
    private readonly keyspaces: Keyspaces,
    private readonly rounds: ReapingRounds,
    private readonly governor: Governor,
    private readonly isOn: () => boolean,
  ) {
    super(timers);
    this.#clock = clock;
  }

  protected async run(): Promise<void> {
    let tidiedUs = this.#clock.monotonicUs();
    for (let pauseMs = EARLY_ROUND_MS; await this.pause.sleep(pauseMs); ) {
      const isOn = this.isOn();
      pauseMs = isOn ? Math.max(EARLY_ROUND_MS, (await this.#goRound()) / 1000 / EARLY_SHARE_MAX) : EARLY_IDLE_MS;
      try {
        await (isOn ? this.#fetchStored() : this.#letLeave());
        if (isOn && this.#clock.monotonicUs() - tidiedUs < EARLY_IDLE_MS * 1000) continue;
        tidiedUs = this.#clock.monotonicUs();
        await this.#tidy(isOn);
      } catch (error) {
        // Whoever reads or writes keys reports it.
        if (!(error instanceof StoreError)) throw error;
        pauseMs = EARLY_IDLE_MS;
      }
    }
  }

  async #letLeave(): Promise<void> {
    for (let isOver = false; !isOver; ) isOver = this.replica.space.dead.leave() || !(await this.pause.sleep(0));
  }

  /** Frees the memory that dead versions have needed. Left to itself, the journal would keep them for two minutes. */
  async #tidy(isOn: boolean): Promise<void> {
    const { space } = this.replica;
    if (space.dead.waitForJournal && !this.pause.isStopped) {
      await this.replica.flush();
      // It lets go of its entries some at a time.
      if (!isOn && (await this.pause.sleep(EARLY_ROUND_MS))) await this.#letLeave();
    }
    while (space.shrink()) if (!(await this.pause.sleep(0))) return;
  }

  /** Brings dead versions back that have left memory before they could be forgotten. They would take room from keys until the grace is over. */
  async #fetchStored(): Promise<void> {
    const replica = this.replica;
    const { counts, scans, space } = replica;
    const partitions = this.rounds.firstOf().filter((partition) => replica.serves(partition));
    // Those that are here go first. If they can't, because a node is away, neither can others.
    const found = partitions.reduce((sum, partition) => sum + space.dead.foundIn(partition), 0);
    let roomBytes = replica.memoryBytesMax * STORED_DEAD_SHARE - found * ENTRY_OVERHEAD_BYTES;
    for (const partition of partitions) {
      if (roomBytes <= 0 || this.pause.isStopped) return;
      if (counts.dead([partition]) < space.dead.foundIn(partition) + STORED_DEAD_MIN) continue;
      await scans.scanPartition(partition, async (rows) => {
        for (const { address, record } of rows) {
          if (isLiveRecord(record)) continue;
          roomBytes -= ENTRY_OVERHEAD_BYTES + address.key.length + record.length;
          if (!space.remembers(address)) replica.load(address, { loaded: () => undefined });
        }
        return roomBytes > 0 && this.#admit(rows.length);
      });
    }
  }

  /** Returns how long it has searched. */
  async #goRound(): Promise<number> {
    const isWanted = (partition: Partition): boolean =>
      this.replica.serves(partition) && this.rounds.isFirstPrimary(partition);
    let busyUs = 0;
    for (;;) {
      const startedUs = this.#clock.monotonicUs();
      const some = this.replica.space.dead.look(isWanted);
      busyUs += this.#clock.monotonicUs() - startedUs;
      if (some === undefined) return busyUs;
      if (!(await this.#admit(some.length))) return busyUs;
      // Together, so that one batch removes their rows from the store.
      await Promise.all(Array.from(byPartition(some), ([partition, versions]) => this.#reap(partition, versions)));
    }
  }

  /** A node that holds more than it may does not wait for the governor: dead versions would come faster than they go. */
  #admit(versions: number): Promise<boolean> {
    const { memoryBytesMax, space } = this.replica;
    if (versions === 0 || space.bytes > memoryBytesMax) return this.pause.sleep(0);
    return this.governor.admit('reaping', Math.ceil(versions / EXPIRED_A_UNIT));
  }

  async #reap(partition: Partition, versions: readonly DeadVersion[]): Promise<void> {
    for (const n of this.keyspaces.ns) {
      const ofN = versions.filter(({ address }) => this.keyspaces.ofRow(address).n === n);
      // Together, so that they share their syncs.
      await Promise.all(Array.from(cutToQuestions(ofN), (some) => this.rounds.reap(partition, n, some, true)));
    }
  }
}

function byPartition(versions: readonly DeadVersion[]): Map<Partition, DeadVersion[]> {
  const byPartition = new Map<Partition, DeadVersion[]>();
  for (const version of versions) {
    addTo(byPartition, version.address.partition, version);
  }
  return byPartition;
}
