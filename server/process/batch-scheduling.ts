import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Index of the field `policy` in `/proc/PID/stat`, counted from 0 after the name of the program (proc(5)). */
const POLICY_FIELD = 38;
const SCHED_OTHER = '0';

/**
 * Switches the process to `SCHED_BATCH` (sched(7)), so that it preempts other processes less often. On a busy machine
 * the node then handles more work per tick, with the same CPU share. Does nothing if another policy was set at launch,
 * or without Linux or `chrt`.
 */
export function enableBatchScheduling(): void {
  if (policy() !== SCHED_OTHER) return;
  const args = ['--all-tasks', '--batch', '--pid', '0', String(process.pid)];
  try {
    spawn('chrt', args, { stdio: 'ignore' })
      .on('error', () => undefined)
      .unref();
  } catch {
    // `spawn` throws some errors synchronously, e.g. when out of memory. The node then keeps the default policy.
  }
}

function policy(): string | undefined {
  try {
    const stat = readFileSync('/proc/self/stat', 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[POLICY_FIELD];
  } catch {
    return undefined;
  }
}
