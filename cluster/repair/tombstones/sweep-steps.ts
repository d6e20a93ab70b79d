/** Runs the steps of the element sweep at its pace, under the key's lock, and only at the key's leader. */

import type { Pause } from '../../background/pause.js';
import type { KeyCommand } from '../../collections/key-command.js';
import type { Executor } from '../../executor/executor.js';
import type { ExpiryVerdicts } from '../../executor/expiry-verdicts.js';
import { CommandsJob } from '../../executor/jobs.js';
import type { LockDependencies } from '../../executor/lock-set.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { confirmLeadership, isLeader } from '../../quorum/key-placement.js';
import type { Address } from '../../ring/address.js';
import { SWEEP_PAUSE_MS } from './limits.js';
import type { SweepPace } from './sweep-pace.js';

/** A no-op command that loads the collection. Its job deletes the key if the collection is empty. */
const OPEN_ONLY: KeyCommand = {
  bytes: Buffer.alloc(0),
  argumentCount: 0,
  type: undefined,
  merges: false,
  visitsAll: false,
  need: () => ({ kind: 'names', names: [], isLookup: false }),
  run: () => Buffer.alloc(0),
};

/** Like `OPEN_ONLY`, but loads the elements, because the count of rows includes expired fields. */
export const LOAD_ONLY: KeyCommand = { ...OPEN_ONLY, need: () => ({ kind: 'all' }) };

/** The dependencies that the sweep needs to serialise its work with client jobs on the same key. */
export interface SweepLocks extends Pick<LockDependencies, 'reader' | 'strict' | 'table'> {
  readonly executor: Executor;
  readonly verdicts: ExpiryVerdicts;
}

export class SweepSteps {
  /** `abort` is called for a key that could not be locked. */
  constructor(
    private readonly node: QuorumDependencies,
    readonly locks: SweepLocks,
    readonly pace: SweepPace,
    private readonly pause: Pause,
    private readonly abort: (owner: Address) => undefined,
  ) {}

  isLeader(owner: Address): boolean {
    return isLeader(this.node, owner) && this.node.site.writeRefusal(owner) === undefined;
  }

  /** Runs `use` at the sweep's pace with the key locked, and then pauses. Returns undefined if it could not run. */
  step<T>(owner: Address, wanted: number, use: (rows: number) => Promise<T>): Promise<T | undefined> {
    const { clock } = this.node.world;
    return this.pace.run(wanted, async (rows) => {
      if (this.pause.isStopped) return undefined;
      let blockedMs = 0;
      const result = await this.#withLock(owner, async () => {
        const beganUs = clock.monotonicUs();
        const used = await use(rows);
        if (this.locks.table.isAwaited(owner.name)) blockedMs = (clock.monotonicUs() - beganUs) / 1000;
        return used;
      });
      // If commands are waiting, leave them the lock at least half of the time.
      await this.pause.sleep(Math.max(SWEEP_PAUSE_MS, this.node.replica.space.isTight ? 0 : blockedMs));
      return result;
    });
  }

  /** Deletes the key if its collection has no element left. */
  deleteIfEmpty(owner: Address, open = OPEN_ONLY): Promise<unknown> {
    const { executor, strict } = this.locks;
    if (strict.covers(owner)) return strict.touch(owner);
    return new Promise((resolve) => executor.submit(new CommandsJob(owner, [open], resolve), owner));
  }

  /**
   * Runs `use` with the key locked. Returns undefined instead unless this node is the confirmed leader. A job could
   * otherwise hold the lock at another node, and its staged rows would look abandoned.
   */
  async #withLock<T>(owner: Address, use: () => Promise<T>): Promise<T | undefined> {
    const { strict, table, verdicts } = this.locks;
    const isStrict = strict.covers(owner);
    if (isStrict && !(await strict.touch(owner))) return this.abort(owner);
    await new Promise<void>((resolve) => table.lock(owner.name, resolve));
    try {
      const leads = isStrict ? strict.isLeader(owner) : await confirmLeadership(this.node, owner);
      if (!leads) return this.abort(owner);
      verdicts.noteRead(owner);
      // The sweep renews nothing, so every expiry that it finds from now on stands.
      if (verdicts.areWanted) verdicts.notePassed(owner, Number.POSITIVE_INFINITY);
      return await use();
    } finally {
      table.unlock(owner.name);
    }
  }
}
