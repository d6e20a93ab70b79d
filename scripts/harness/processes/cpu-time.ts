import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** Linux reports CPU times in hundredths of a second (USER_HZ), regardless of the kernel's tick rate. */
const US_PER_TICK = 10_000;
/** Indexes of utime and stime (fields 14 and 15 in proc(5)), relative to field 3, the first after the program name. */
const USER_FIELD = 14 - 3;
const SYSTEM_FIELD = 15 - 3;
/** cutime and cstime follow them. */
const CHILDREN_OFFSET = 2;
const PARENT_FIELD = 4 - 3;

/**
 * Returns the total CPU time of all threads of the processes in µs, with a resolution of 10 ms. Returns undefined if
 * /proc is unavailable or a process has exited.
 */
export function cpuTimeUs(pids: readonly number[]): number | undefined {
  try {
    const times = pids.map((pid) => parseStat(readFileSync(`/proc/${pid}/stat`, 'utf8')));
    return times.reduce<number | undefined>(
      (sum, us) => (sum === undefined || us === undefined ? undefined : sum + us),
      0,
    );
  } catch {
    return undefined;
  }
}

/** The part of `cpuTimeUs` that was spent in the kernel. Throws if /proc is unavailable or a process has exited. */
export function kernelTimeUs(pids: readonly number[]): number {
  const ticksOf = (pid: number): number => Number(fieldsOf(readFileSync(`/proc/${pid}/stat`, 'utf8'))[SYSTEM_FIELD]);
  return pids.reduce((sum, pid) => sum + ticksOf(pid) * US_PER_TICK, 0);
}

/** The program name is in parentheses and may itself contain spaces and parentheses. */
function fieldsOf(stat: string): string[] {
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** Returns the CPU time of this process's exited children in µs, or undefined if /proc is unavailable. */
export function exitedChildrenUs(): number | undefined {
  const path = '/proc/self/stat';
  return existsSync(path) ? parseStat(readFileSync(path, 'utf8'), CHILDREN_OFFSET) : undefined;
}

/** Parses /proc/PID/stat and returns user plus system time in µs, or undefined if the fields are missing. */
export function parseStat(text: string, offset = 0): number | undefined {
  const fields = fieldsOf(text);
  const us = (Number(fields[USER_FIELD + offset]) + Number(fields[SYSTEM_FIELD + offset])) * US_PER_TICK;
  return Number.isFinite(us) ? us : undefined;
}

export interface ProcessTimes {
  readonly pid: number;
  readonly parent: number;
  readonly ownUs: number;
  readonly exitedChildrenUs: number;
  /** Whether the process has ended, but has not been reaped. */
  readonly isZombie?: boolean;
}

/** Returns the CPU times of all processes so far. Needs /proc. */
export function allProcessTimes(): ProcessTimes[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.flatMap((pid) => {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
      const [ownUs = 0, exitedUs = 0] = [parseStat(stat), parseStat(stat, CHILDREN_OFFSET)];
      const { [PARENT_FIELD - 1]: state, [PARENT_FIELD]: parent } = fieldsOf(stat);
      return { pid, parent: Number(parent), ownUs, exitedChildrenUs: exitedUs, isZombie: state === 'Z' };
    } catch {
      // The process has exited since the listing.
      return [];
    }
  });
}

/** Returns a function that gives the machine's mean number of idle cores since this call. Needs /proc. */
export function idleCoresMeter(): () => number {
  const idleUs = (): number => {
    const [, , , , idle, ioWait] = readFileSync('/proc/stat', 'utf8').split(/\s+/, 6);
    return (Number(idle) + Number(ioWait)) * US_PER_TICK;
  };
  const [startMs, startUs] = [performance.now(), idleUs()];
  return () => (idleUs() - startUs) / 1000 / (performance.now() - startMs);
}
