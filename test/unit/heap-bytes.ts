import { GCProfiler, type HeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/** Returns the used V8 heap size after a garbage collection. */
export function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

/** How many bytes V8 promotes to the old generation during `work`. All objects that exist before are promoted first. */
export async function promotedBytes(work: () => void | Promise<void>): Promise<number> {
  collectGarbage();
  collectGarbage();
  const profiler = new GCProfiler();
  profiler.start();
  await work();
  const { statistics } = profiler.stop();
  return statistics.reduce(
    (sum, { beforeGC, afterGC }) => sum + Math.max(0, oldBytes(afterGC) - oldBytes(beforeGC)),
    0,
  );
}

function oldBytes({ heapSpaceStatistics }: { heapSpaceStatistics: HeapSpaceStatistics[] }): number {
  return heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')?.spaceUsedSize ?? Number.NaN;
}
