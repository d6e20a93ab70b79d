import assert from 'node:assert/strict';
import { toRead } from '../../../cluster/executor/locked-key.js';
import type { Stage } from './stage.js';

/** Locks a key, as a long script on `machine` would. Returns the function that unlocks it. */
export function lockKey(stage: Stage, key: string, machine = stage.leaderOf(key)): Promise<() => void> {
  const session = machine.node?.openSession();
  assert(session !== undefined);
  let isUnlocked = false;
  return new Promise((resolve) => {
    session.transact(
      [toRead(session.addressOf(0, Buffer.from(key)))],
      (tx, end) => {
        if (isUnlocked || !tx.requireOwnBatch()) return end();
        resolve(() => {
          isUnlocked = true;
          end();
        });
      },
      () => undefined,
    );
  });
}
