/** Waits for nodes to finish their background work. */
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { pause } from '../../harness/processes/wait.js';

const US_PER_MS = 1000;
/**
 * Nodes count as idle if they average under 20% of a core during one poll interval. The wait is limited to five
 * minutes.
 */
const IDLE_MS = 100;
const IDLE_SHARE = 0.2;
/** Consecutive idle polls required, because cleanup starts shortly after a key is deleted. */
const IDLE_POLLS_MIN = 4;
const POLLS_MAX = 3_000;

/** Returns the nodes' total CPU time, or undefined if it is unavailable. */
export function cpuMsOf(nodes: readonly NodeProcess[]): number | undefined {
  const us = cpuTimeUs(nodes.flatMap(({ pid }) => pid ?? []));
  return us === undefined ? undefined : us / US_PER_MS;
}

/** Waits until the background work caused by earlier requests is done. */
export async function waitForIdle(nodes: readonly NodeProcess[]): Promise<void> {
  for (let polls = 0, idle = 0; polls < POLLS_MAX && idle < IDLE_POLLS_MIN; polls++) {
    const beforeMs = cpuMsOf(nodes) ?? 0;
    await pause(IDLE_MS);
    idle = (cpuMsOf(nodes) ?? 0) - beforeMs < IDLE_SHARE * IDLE_MS * nodes.length ? idle + 1 : 0;
  }
}
