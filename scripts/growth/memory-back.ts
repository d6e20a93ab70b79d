/** How much memory a node gives back after a deletion, and how soon. */
import { infoField } from '../processes/ask.js';
import { pause } from '../processes/wait.js';

const LOOK_MS = 500;
const WAIT_MS_MAX = 60_000;
/** With keys that take less than this, nothing more is waited for. */
const EMPTY_BYTES = 1024 * 1024;
const MIB = 1024 * 1024;
const MS_A_SECOND = 1000;

/** `used_memory_dataset` and the resident size, in bytes. */
interface Memory {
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
      if (after.used < EMPTY_BYTES || afterMs >= WAIT_MS_MAX) return { before, after, afterMs };
      await pause(LOOK_MS);
    }
  };
}

export function memoryBackText({ before, after, afterMs }: MemoryBack): string {
  const fall = (of: keyof Memory): string => `${(before[of] / MIB).toFixed(1)} to ${(after[of] / MIB).toFixed(1)} MiB`;
  return `in ${Math.round(afterMs / MS_A_SECOND)} s a node's keys went from ${fall('used')}, its resident size from ${fall('resident')}`;
}

async function memoryOf(port: number): Promise<Memory> {
  const field = async (name: string): Promise<number> => Number(await infoField(port, 'memory', name));
  return { used: await field('used_memory_dataset'), resident: await field('used_memory_rss') };
}
