/** Finds the Node.js that runs the nodes. */
import { spawnSync } from 'node:child_process';
import { delimiter, resolve } from 'node:path';
import { isSupportedNode, NODE_REQUIREMENT } from '../process/node-version.js';

/** These report a version of Node.js too. Bun may even be on `PATH` under the name `node`. */
const OTHER_RUNTIMES = ['bun', 'deno', 'electron'];
const PROBE = `${JSON.stringify(OTHER_RUNTIMES)}.some((name) => process.versions[name]) || process.version`;
const PROBE_MS_MAX = 30_000;

/** The application's loaders, debugger and coverage are not meant for the node. */
export function nodeEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: '' };
}

/** Returns the application's own program if that is Node.js, and otherwise the first suitable one on `PATH`. */
export function findNodeProgram(): string {
  const runtime = OTHER_RUNTIMES.find((name) => name in process.versions);
  if (runtime === undefined) return process.execPath;
  const outdated: string[] = [];
  for (const dir of new Set((process.env.PATH ?? '').split(delimiter).filter(Boolean))) {
    const program = resolve(dir, process.platform === 'win32' ? 'node.exe' : 'node');
    const options = { encoding: 'utf8', env: nodeEnvironment(), timeout: PROBE_MS_MAX } as const;
    const version = /^v\d+\.\d+\.\d+/.exec(spawnSync(program, ['-p', PROBE], options).stdout ?? '');
    if (version === null) continue;
    if (isSupportedNode(version[0])) return program;
    outdated.push(`${program} is ${version[0]}`);
  }
  throw new Error(
    `Cartwheel does not run on ${runtime}, so start() needs ${NODE_REQUIREMENT} on PATH: ` +
      (outdated.join(', ') || 'there is none'),
  );
}
