import { readFileSync } from 'node:fs';

const KIB = 1024;

/** Current and peak RSS in bytes (VmRSS and VmHWM in /proc/PID/status). */
export interface ProcessMemory {
  readonly now: number;
  readonly most: number;
}

/** Reads the memory of a process; undefined where there is no /proc or no such process. */
export function processMemory(pid: number): ProcessMemory | undefined {
  try {
    return parseStatus(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Parses /proc/PID/status. Returns undefined if either field is missing. */
export function parseStatus(text: string): ProcessMemory | undefined {
  const now = kibibytes(text, 'VmRSS');
  const most = kibibytes(text, 'VmHWM');
  return now === undefined || most === undefined ? undefined : { now: now * KIB, most: most * KIB };
}

function kibibytes(text: string, name: string): number | undefined {
  const match = new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(text);
  return match?.[1] === undefined ? undefined : Number(match[1]);
}
