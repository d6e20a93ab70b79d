/** Reads per-thread CPU time, which covers the native threads that V8 profiles omit. */
import { readdirSync, readFileSync } from 'node:fs';
import { parseStat } from '../../harness/processes/cpu-time.js';

/** The thread that runs JavaScript, and is profiled. */
export const MAIN_THREAD = 'main thread';

/** CPU µs summed by thread name. Empty if the OS does not provide them. */
export type ThreadTimes = ReadonlyMap<string, number>;

/** Reads the times of all threads of `pid` (Linux). */
export function threadTimes(pid: number): ThreadTimes {
  const times = new Map<string, number>();
  for (const thread of threadsOf(pid)) {
    try {
      const dir = `/proc/${pid}/task/${thread}`;
      const name = Number(thread) === pid ? MAIN_THREAD : nameOf(readFileSync(`${dir}/comm`, 'utf8').trim());
      times.set(name, (times.get(name) ?? 0) + (parseStat(readFileSync(`${dir}/stat`, 'utf8')) ?? 0));
    } catch {
      // The thread has exited.
    }
  }
  return times;
}

/** Returns the CPU time used between two readings. */
export function timesBetween(before: ThreadTimes, after: ThreadTimes): ThreadTimes {
  return new Map([...after].map(([name, us]) => [name, us - (before.get(name) ?? 0)]));
}

function nameOf(comm: string): string {
  return comm.replace(/[\d/]+$/, '');
}

function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}
