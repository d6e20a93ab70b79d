/** How much memory a node gives back after a deletion, and how soon. */
import { infoField } from '../../harness/processes/ask.js';
import { pause } from '../../harness/processes/wait.js';

const LOOK_MS = 500;
const WAIT_MS_MAX = 60_000;
const MIB = 1024 * 1024;
/** With keys that take less than the first, in a process that has allocated less than the second, nothing more is waited for. */
const EMPTY_BYTES = MIB;
const IDLE_BYTES = 80 * MIB;
const MS_A_SECOND = 1000;

/** `used_memory_dataset`, `used_memory` and the resident size, in bytes. */
interface Memory {
  readonly keys: number;
  readonly used: number;
  readonly resident: number;
}

export interface MemoryBack {
  readonly before: Memory;
  readonly after: Memory;
  readonly afterMs: number;
}

/** To be called before the deletion. What it gives waits until the memory is back, or for a minute. */
export async function watchMemory(port: number): Promise<() => Promise<MemoryBack>> {
  const before = await memoryOf(port);
  return async () => {
    const beganMs = performance.now();
    for (;;) {
      const after = await memoryOf(port);
      const afterMs = performance.now() - beganMs;
      const isBack = after.keys < EMPTY_BYTES && after.used < IDLE_BYTES;
      if (isBack || afterMs >= WAIT_MS_MAX) return { before, after, afterMs };
      await pause(LOOK_MS);
    }
  };
}

export function memoryBackText({ before, after, afterMs }: MemoryBack): string {
  const fall = (of: keyof Memory): string => `${(before[of] / MIB).toFixed(1)} to ${(after[of] / MIB).toFixed(1)} MiB`;
  return `in ${Math.round(afterMs / MS_A_SECOND)} s used_memory of its lead went from ${fall('used')}, its resident size from ${fall('resident')}`;
}

async function memoryOf(port: number): Promise<Memory> {
  const field = async (name: string): Promise<number> => Number(await infoField(port, 'memory', name));
  return {
    keys: await field('used_memory_dataset'),
    used: await field('used_memory'),
    resident: await field('used_memory_rss'),
  };
}
