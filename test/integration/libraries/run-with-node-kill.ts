import { byMode } from '../../run-mode.js';
import type { TestCluster } from '../processes.js';

/** Number of completed rounds after which the node is killed, and after which it is restarted. */
const KILL_AFTER = byMode(10, 50);
const REVIVE_AFTER = byMode(35, 150);
export const ROUNDS = byMode(60, 300);
const CONCURRENCY = 10;

/**
 * Calls `round` with each index below `ROUNDS`, ten at a time, while the victim node is killed and restarted. Rejects
 * as soon as a round does.
 */
export async function runWithNodeKill(
  cluster: TestCluster,
  victim: number,
  round: (index: number) => Promise<void>,
): Promise<void> {
  let done = 0;
  let killed: Promise<void> | undefined;
  let revived: Promise<void> | undefined;
  const worker = async (first: number): Promise<void> => {
    for (let index = first; index < ROUNDS; index += CONCURRENCY) {
      await round(index);
      done += 1;
      if (done >= KILL_AFTER) killed ??= cluster.node(victim).kill();
      if (done >= REVIVE_AFTER) revived ??= Promise.resolve(killed).then(() => cluster.revive(victim));
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, (_, first) => worker(first)));
  await revived;
}

const IN_DOUBT = /may still persist/;
const TRIES_MAX = 5;

/** Retries an idempotent command while its outcome is in doubt. */
export async function retryInDoubt<T>(command: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await command();
    } catch (error) {
      if (tries === TRIES_MAX || !IN_DOUBT.test(String(error))) throw error;
    }
  }
}
