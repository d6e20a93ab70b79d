/** Runs one application against running servers, in a process group that can be ended whatever the libraries do. */
import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { type Usage, usageBetween, usageOf } from '../../harness/processes/process-usage.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import type { Application } from './applications.js';
import type { ClientName, PhaseEnd, Report, Settings } from './programs/life.js';

const PROGRAM = new URL('./programs/main.js', import.meta.url);
/** ioredis, BullMQ and Sidekiq read `INFO` when they connect. */
const COMMAND_RULES = ['+@all', '-@dangerous', '+info'];
const ERROR_OUTPUT_CHARS_MAX = 1500;

export interface Servers {
  readonly ports: readonly number[];
  /** The processes whose CPU time is measured. */
  readonly pids: readonly number[];
}

export interface RunPlan {
  readonly client?: ClientName;
  readonly backlog: number;
  readonly idleMs: number;
  /** A run that makes no progress for this long has stalled. */
  readonly stallMs: number;
}

export interface Phase extends PhaseEnd {
  /** Of all servers together. Undefined without /proc. */
  readonly cpuUs: number | undefined;
  readonly usage?: Usage | undefined;
}

export interface Outcome {
  /** The phases that ended. */
  readonly phases: readonly Phase[];
  /** Why the run ended early. */
  readonly failure?: { readonly kind: 'failed' | 'stalled'; readonly message: string };
}

/** The servers must be empty. Rejects if the application's user cannot be created. */
export async function runApplication(
  application: Application,
  { ports, pids }: Servers,
  plan: RunPlan,
): Promise<Outcome> {
  const { name, keyPattern, backlogDivisor = 1 } = application;
  const [username, password] = ['application', randomUUID()];
  const rules = ['reset', 'on', `>${password}`, `~${keyPattern}`, '&*', ...COMMAND_RULES];
  await sendCommand(ports[0], 'ACL', 'SETUSER', username, ...rules);
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-application-'));
  const backlog = Math.ceil(plan.backlog / backlogDivisor);
  const { client = 'default', idleMs } = plan;
  const settings: Settings = { application: name, client, ports, username, password, backlog, idleMs, dir };
  const child = fork(PROGRAM, [JSON.stringify(settings)], {
    detached: true,
    execArgv: [],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  const closed = once(child, 'close');
  const cleanUp = (): void => {
    killGroup(child);
    removeDir(dir);
  };
  process.once('exit', cleanUp);
  const outcome = await observe(child, pids, plan.idleMs + plan.stallMs);
  process.off('exit', cleanUp);
  cleanUp();
  await closed;
  return outcome;
}

/** Describes each wrong result, error or stall. */
export function problemsOf({ phases, failure }: Outcome): string[] {
  const wrong = phases.flatMap(({ name, mismatch }) => (mismatch === undefined ? [] : `wrong in ${name}: ${mismatch}`));
  return failure === undefined ? wrong : [...wrong, `${failure.kind} ${failure.message}`];
}

function observe(child: ChildProcess, pids: readonly number[], silenceMsMax: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const phases: Phase[] = [];
    let position = 'at the start';
    let startUs: number | undefined;
    let startUsage: Usage | undefined;
    let errorOutput = '';
    const finish = (failure?: Outcome['failure']): void => {
      clearTimeout(watchdog);
      child.removeAllListeners('message');
      resolve({ phases, failure });
    };
    const fail = (kind: 'failed' | 'stalled', reason: string): void =>
      finish({ kind, message: `${position}: ${reason}\n${errorOutput}`.trim() });
    const watchdog = setTimeout(() => fail('stalled', `no progress for ${silenceMsMax} ms`), silenceMsMax);

    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      errorOutput = (errorOutput + text).slice(-ERROR_OUTPUT_CHARS_MAX);
    });
    child.on('exit', (code, signal) => fail('failed', `the application ended with ${signal ?? code}`));
    child.on('message', (report: Report) => {
      watchdog.refresh();
      if (report.kind === 'begin') {
        position = `in ${report.name}`;
        [startUs, startUsage] = [cpuTimeUs(pids), usageOf(pids)];
      } else if (report.kind === 'end') {
        position = `after ${report.phase.name}`;
        const endUs = cpuTimeUs(pids);
        phases.push({
          ...report.phase,
          cpuUs: startUs === undefined || endUs === undefined ? undefined : endUs - startUs,
          usage: usageBetween(startUsage, usageOf(pids)),
        });
      } else if (report.kind === 'error') fail('failed', report.message);
      else if (report.kind === 'done') finish();
    });
  });
}

function killGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // All its processes have ended already.
  }
}
