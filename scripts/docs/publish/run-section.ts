/** Runs a section's benchmark in a process of its own, so that its failure or its servers cannot affect the next. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { scratchDir } from '../../harness/processes/launcher.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { EXIT_TARGET_MISSED, ScriptError } from '../../harness/script.js';
import { argsOf, PROGRAMS, type Section } from './section.js';

/** A benchmark hangs if it takes this much longer than expected. */
const OVERRUN_MINUTES_MAX = 20;

export interface Measured {
  readonly results: unknown;
  /** A figure is published even if it misses a target. */
  readonly missesTarget: boolean;
}

/** Rejects with `ScriptError` if the benchmark fails. */
export async function runSection(root: string, section: Section, isQuick: boolean): Promise<Measured> {
  const dir = scratchDir();
  const file = join(dir, 'results.json');
  // Some benchmarks start the `redis-server` on the PATH. All published figures are to use the same version.
  if (process.env.REDIS_8_SERVER?.includes('/'))
    symlinkSync(resolve(process.env.REDIS_8_SERVER), join(dir, 'redis-server'));
  // The benchmark writes its own charts and logs to `dir`, where `.` is therefore not the project.
  const words = argsOf(section, isQuick).map((word) => (word === '.' ? root : word));
  const args = [join(root, PROGRAMS[section.program]), ...words, '--json', file];
  const child = spawn(process.execPath, args, {
    cwd: dir,
    env: { ...process.env, PATH: `${dir}${delimiter}${process.env.PATH}` },
    stdio: ['ignore', 'inherit', 'inherit'],
    timeout: (section.minutes + OVERRUN_MINUTES_MAX) * 60_000,
  });
  onExit(() => child.kill());
  const [code, signal] = await once(child, 'exit');
  if (child.killed) throw new ScriptError('the benchmark took too long, and was stopped');
  if (code !== 0 && code !== EXIT_TARGET_MISSED) throw new ScriptError(`the benchmark ended with ${signal ?? code}`);
  return { results: JSON.parse(readFileSync(file, 'utf8')), missesTarget: code === EXIT_TARGET_MISSED };
}
