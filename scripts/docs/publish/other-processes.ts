/** Watches the CPU use of the processes that do not belong to the measurement. Needs Linux. */
import { allProcessTimes, type ProcessTimes } from '../../harness/processes/cpu-time.js';
import { pause } from '../../harness/processes/wait.js';
import { progress } from '../../harness/script.js';

const SAMPLE_MS = 5_000;
const MEAN_CORES_MAX = 0.1;
const SAMPLE_CORES_MAX = 0.5;
const WAIT_MS_MAX = 120_000;
/** The parent of the kernel's threads, which do the disk and network work of the measured servers. */
const KERNEL_THREADS_PID = 2;

/**
 * Returns the CPU time that other processes used between two listings. Adds the descendants of `self` to `own`, because
 * a process whose parent has ended no longer looks like one.
 */
export function othersUs(
  before: readonly ProcessTimes[],
  after: readonly ProcessTimes[],
  self: number,
  own: Set<number>,
): number {
  const parents = new Map([...before, ...after].map(({ pid, parent }) => [pid, parent]));
  const lineOf = (pid: number | undefined): number[] => (pid === undefined ? [] : [pid, ...lineOf(parents.get(pid))]);
  own.add(self);
  for (const { pid, parent } of [...before, ...after])
    if (lineOf(parent).some((ancestor) => own.has(ancestor))) own.add(pid);
  // Our ancestors reap our orphans. Their new zombies, and the time of their exited children, may therefore be ours.
  const ancestors = lineOf(self);
  for (const { pid, parent, isZombie } of after)
    if (isZombie && ancestors.includes(parent) && !before.some((each) => each.pid === pid)) own.add(pid);
  const hasKernelThreads = parents.get(KERNEL_THREADS_PID) === 0;
  const [earlier, later] = [before, after].map((all) => {
    const others = all.filter(
      ({ pid, parent }) => !own.has(pid) && !(hasKernelThreads && parent === KERNEL_THREADS_PID),
    );
    return new Map(others.map((each) => [each.pid, each]));
  });
  let [runningUs, exitedUs] = [0, 0];
  for (const [pid, { ownUs, exitedChildrenUs }] of later) {
    runningUs += ownUs - (earlier.get(pid)?.ownUs ?? 0);
    if (!ancestors.includes(pid)) exitedUs += exitedChildrenUs - (earlier.get(pid)?.exitedChildrenUs ?? 0);
  }
  // A parent inherits the whole time of an exited child, of which earlier intervals have counted a part.
  for (const [pid, { ownUs, exitedChildrenUs }] of earlier) if (!later.has(pid)) exitedUs -= ownUs + exitedChildrenUs;
  // The kernel reuses the ids of processes that have ended.
  for (const pid of own) if (!after.some((each) => each.pid === pid)) own.delete(pid);
  return runningUs + Math.max(0, exitedUs);
}

/** `samples` are the cores that other processes used in each interval. Returns why that is too much, if it is. */
export function busyReason(samples: readonly number[]): string | undefined {
  const [mean, peak] = [samples.reduce((sum, cores) => sum + cores, 0) / samples.length, Math.max(...samples)];
  if (mean <= MEAN_CORES_MAX && peak <= SAMPLE_CORES_MAX) return undefined;
  return `other processes used ${mean.toFixed(2)} cores on average, and up to ${peak.toFixed(2)}`;
}

/** Returns the result of `work`, and why the machine was too busy meanwhile, if it was. */
export async function busyDuring<T>(work: () => Promise<T>): Promise<[result: T, reason: string | undefined]> {
  const own = new Set<number>();
  const samples: number[] = [];
  let [before, beforeMs] = [allProcessTimes(), performance.now()];
  const sample = (): void => {
    const [after, afterMs] = [allProcessTimes(), performance.now()];
    // The last interval is short, and a moment of activity in it is no burst.
    samples.push(othersUs(before, after, process.pid, own) / 1000 / Math.max(SAMPLE_MS, afterMs - beforeMs));
    [before, beforeMs] = [after, afterMs];
  };
  const timer = setInterval(sample, SAMPLE_MS);
  const result = await work().finally(() => clearInterval(timer));
  sample();
  return [result, busyReason(samples)];
}

/** Waits for a quiet machine. Returns why it is too busy if it stays so. */
export async function waitForQuiet(): Promise<string | undefined> {
  for (let waitedMs = 0; ; waitedMs += SAMPLE_MS) {
    const before = allProcessTimes();
    await pause(SAMPLE_MS);
    const reason = busyReason([othersUs(before, allProcessTimes(), process.pid, new Set()) / 1000 / SAMPLE_MS]);
    if (reason === undefined || waitedMs >= WAIT_MS_MAX) return reason;
    if (waitedMs === 0) progress(`waiting for a quiet machine: ${reason}`);
  }
}
