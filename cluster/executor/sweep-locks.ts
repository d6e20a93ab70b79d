/** Lets the sweep of element rows work between the jobs of a key. */

import type { SweepLocks } from '../collections/background-work.js';
import type { KeyCommand } from '../collections/key-command.js';
import type { Executor } from './executor.js';
import { CommandsJob } from './jobs.js';
import type { LockDependencies } from './lock-set.js';
import { tidiedValue } from './one-value.js';

export function sweepLocks({ quorum, strict, table }: LockDependencies, executor: Executor): SweepLocks {
  return {
    isStrict: (owner) => strict.covers(owner),
    isAwaited: ({ name }) => table.isAwaited(name),
    decidedRow(owner) {
      const head = quorum.replica.peek(owner);
      if (!head) return head;
      return tidiedValue(head, quorum.world.clock.nowMs()) === undefined ? Buffer.from(head) : undefined;
    },
    async withLock(owner, use) {
      const isStrict = strict.covers(owner);
      if (isStrict && !(await strict.touch(owner))) return undefined;
      await new Promise<void>((resolve) => table.lock(owner.name, resolve));
      try {
        return isStrict && !strict.leads(owner) ? undefined : { result: await use() };
      } finally {
        table.unlock(owner.name);
      }
    },
    deleteIfEmpty(owner) {
      if (strict.covers(owner)) return strict.touch(owner);
      return new Promise((resolve) => executor.submit(new CommandsJob(owner, [OPEN_ONLY], resolve), owner));
    },
  };
}

/** Opens the collection and does nothing. A job that finds it empty deletes the key. */
const OPEN_ONLY: KeyCommand = {
  bytes: Buffer.alloc(0),
  argumentCount: 0,
  type: undefined,
  merges: false,
  visitsAll: false,
  need: () => ({ kind: 'names', names: [], isLookup: false }),
  run: () => Buffer.alloc(0),
};
