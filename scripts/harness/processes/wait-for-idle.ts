/** Waits for nodes to finish their background work. */
import { cpuTimeUs } from './cpu-time.js';
import type { NodeProcess } from './node-process.js';
import { pause } from './wait.js';

const US_PER_MS = 1000;
/** By default, nodes count as idle if they average under 20% of a core during one poll interval. */
const IDLE_MS = 100;
const IDLE_SHARE = 0.2;
/** Consecutive idle polls required, because cleanup starts shortly after a key is deleted. */
const IDLE_POLLS_MIN = 4;
const WAIT_MS_MAX = 300_000;

/** Returns the nodes' total CPU time, or undefined if it is unavailable. */
export function cpuMsOf(nodes: readonly Pick<NodeProcess, 'pid'>[]): number | undefined {
  const us = cpuTimeUs(nodes.flatMap(({ pid }) => pid ?? []));
  return us === undefined ? undefined : us / US_PER_MS;
}

/** Waits until the background work caused by earlier requests is done. Returns false if `limitMs` passes first. */
export async function waitForIdle(
  nodes: readonly Pick<NodeProcess, 'pid'>[],
  share = IDLE_SHARE,
  limitMs = WAIT_MS_MAX,
): Promise<boolean> {
  let idle = 0;
  for (let polls = 0; polls < limitMs / IDLE_MS && idle < IDLE_POLLS_MIN; polls++) {
    const beforeMs = cpuMsOf(nodes) ?? 0;
    await pause(IDLE_MS);
    idle = (cpuMsOf(nodes) ?? 0) - beforeMs < share * IDLE_MS * nodes.length ? idle + 1 : 0;
  }
  return idle === IDLE_POLLS_MIN;
}
