/** Measures how much memory a node releases after a delete, and how quickly. */
import { infoField } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';

const POLL_MS = 500;
const WAIT_MS_MAX = 60_000;
const MIB = 1024 * 1024;
/** Memory counts as released when the dataset is below `EMPTY_BYTES` and `used_memory_process` is below `IDLE_BYTES`. */
const EMPTY_BYTES = MIB;
const IDLE_BYTES = 80 * MIB;
const MS_PER_SECOND = 1000;

/** `cached_bytes`, `used_memory_process` and the resident size, in bytes. */
interface Memory {
  readonly keys: number;
  readonly used: number;
  readonly resident: number;
}

export interface MemoryRelease {
  readonly before: Memory;
  readonly after: Memory;
  readonly afterMs: number;
}

/** Call before the delete. The returned function waits up to a minute for the memory to be released. */
export async function watchMemory(port: number): Promise<() => Promise<MemoryRelease>> {
  const before = await memoryOf(port);
  return async () => {
    const beganMs = performance.now();
    for (;;) {
      const after = await memoryOf(port);
      const afterMs = performance.now() - beganMs;
      const isReleased = after.keys < EMPTY_BYTES && after.used < IDLE_BYTES;
      if (isReleased || afterMs >= WAIT_MS_MAX) return { before, after, afterMs };
      await pause(POLL_MS);
    }
  };
}

export function memoryReleaseText({ before, after, afterMs }: MemoryRelease): string {
  const fall = (of: keyof Memory): string => `${(before[of] / MIB).toFixed(1)} to ${(after[of] / MIB).toFixed(1)} MiB`;
  return `in ${Math.round(afterMs / MS_PER_SECOND)} s used_memory_process of its leader went from ${fall('used')}, its resident size from ${fall('resident')}`;
}

async function memoryOf(port: number): Promise<Memory> {
  const field = async (name: string): Promise<number> => Number(await infoField(port, 'memory', name));
  return {
    keys: Number(await infoField(port, 'dynamo', 'cached_bytes')),
    used: await field('used_memory_process'),
    resident: await field('used_memory_rss'),
  };
}
