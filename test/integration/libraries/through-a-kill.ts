import { byMode } from '../../run-mode.js';
import type { TestCluster } from '../processes.js';

/** Rounds that pass before the node is killed, and before it is started again. */
const KILL_AFTER = byMode(10, 50);
const REVIVE_AFTER = byMode(35, 150);
export const ROUNDS = byMode(60, 300);
const LANES = 10;

/**
 * Runs `round` `ROUNDS` times, ten at a time, with the numbers from 0. One node of the cluster is killed on the way and started again. The first
 * round that rejects ends it all.
 */
export async function throughAKill(
  cluster: TestCluster,
  victim: number,
  round: (index: number) => Promise<void>,
): Promise<void> {
  let done = 0;
  let killed: Promise<void> | undefined;
  let revived: Promise<void> | undefined;
  const lane = async (first: number): Promise<void> => {
    for (let index = first; index < ROUNDS; index += LANES) {
      await round(index);
      done += 1;
      if (done >= KILL_AFTER) killed ??= cluster.node(victim).kill();
      if (done >= REVIVE_AFTER) revived ??= Promise.resolve(killed).then(() => cluster.revive(victim));
    }
  };
  await Promise.all(Array.from({ length: LANES }, (_, first) => lane(first)));
  await revived;
}

const UNCERTAIN = /may still persist/;
const TRIES_MAX = 5;

/** Runs a command that may run twice, again where the cluster can't tell whether it ran. */
export async function untilCertain<T>(command: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await command();
    } catch (error) {
      if (tries === TRIES_MAX || !UNCERTAIN.test(String(error))) throw error;
    }
  }
}
