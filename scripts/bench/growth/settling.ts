/** Waits for what nodes do behind their clients. */
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { pause } from '../../harness/processes/wait.js';

const US_A_MS = 1000;
/** Nodes count as idle when they take less than a fifth of a processor each for so long. They get five minutes to become so. */
const IDLE_MS = 100;
const IDLE_SHARE = 0.2;
/** So often in a row: a sweep begins a moment after its key was deleted. */
const IDLE_LOOKS_MIN = 4;
const IDLE_LOOKS_MAX = 3_000;

/** The processor time of all so far. Undefined: the system does not tell it. */
export function cpuMsOf(nodes: readonly NodeProcess[]): number | undefined {
  const us = cpuTimeUs(nodes.flatMap(({ pid }) => pid ?? []));
  return us === undefined ? undefined : us / US_A_MS;
}

/** Waits until the nodes have done what earlier requests have left to them. */
export async function becomeIdle(nodes: readonly NodeProcess[]): Promise<void> {
  for (let looks = 0, idle = 0; looks < IDLE_LOOKS_MAX && idle < IDLE_LOOKS_MIN; looks++) {
    const beforeMs = cpuMsOf(nodes) ?? 0;
    await pause(IDLE_MS);
    idle = (cpuMsOf(nodes) ?? 0) - beforeMs < IDLE_SHARE * IDLE_MS * nodes.length ? idle + 1 : 0;
  }
}
