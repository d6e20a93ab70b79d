/** Reads a process's resource usage from Linux's /proc. */
import { readdirSync, readFileSync, statSync } from 'node:fs';

const BYTES_PER_KB = 1024;

/** Resident memory in bytes; `peakRss` since the process began. */
export interface Memory {
  readonly rss: number;
  readonly peakRss: number;
}

export function memoryOf(pid: number): Memory {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  const field = (name: string): number => {
    const kilobytes = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1];
    if (kilobytes === undefined) throw new Error(`process ${pid} has no ${name}`);
    return Number(kilobytes) * BYTES_PER_KB;
  };
  return { rss: field('VmRSS'), peakRss: field('VmHWM') };
}

/** Returns the number of open file descriptors. */
export function descriptorsOf(pid: number): number {
  return readdirSync(`/proc/${pid}/fd`).length;
}

export function logBytes(path: string): number {
  return statSync(path).size;
}
