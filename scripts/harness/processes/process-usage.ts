/** What processes have asked of the kernel so far. Unlike CPU time, the counts depend little on the machine. */
import { readFileSync } from 'node:fs';
import { kernelTimeUs } from './cpu-time.js';

export interface Usage {
  /** Calls of `write` and its variants, on sockets and files. */
  readonly writeCalls: number;
  readonly writtenBytes: number;
  readonly kernelUs: number;
}

/** Returns the sums over all threads of the processes, or undefined if /proc is unavailable or a process has exited. */
export function usageOf(pids: readonly number[]): Usage | undefined {
  try {
    const io = pids.map((pid) => readFileSync(`/proc/${pid}/io`, 'utf8')).join('');
    const sumOf = (field: string): number =>
      [...io.matchAll(new RegExp(`^${field}: (\\d+)`, 'gm'))].reduce((sum, [, count]) => sum + Number(count), 0);
    return { writeCalls: sumOf('syscw'), writtenBytes: sumOf('wchar'), kernelUs: kernelTimeUs(pids) };
  } catch {
    return undefined;
  }
}

export function usageBetween(start: Usage | undefined, end: Usage | undefined): Usage | undefined {
  if (start === undefined || end === undefined) return undefined;
  return {
    writeCalls: end.writeCalls - start.writeCalls,
    writtenBytes: end.writtenBytes - start.writtenBytes,
    kernelUs: end.kernelUs - start.kernelUs,
  };
}
