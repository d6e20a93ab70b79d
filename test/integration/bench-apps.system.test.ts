/** How `npm run bench -- apps` treats servers that fail, stall or give wrong results. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { problemsOf, runApplication } from '../../scripts/bench/apps/application-run.js';
import { SHARED_CONNECTION } from '../../scripts/bench/apps/applications.js';
import { Lineup, REDIS, type Target, workingTree } from '../../scripts/bench/apps/targets.js';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../scripts/harness/processes/redis-server.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { READY_MS, runProgram, temporaryDir } from './processes.js';

const MAIN = fileURLToPath(new URL('../../scripts/bench/main.js', import.meta.url));
const PLAN = { backlog: 200, idleMs: 0, stallMs: READY_MS };
/** Too few for the workers of `brpop`. */
const CLIENTS_MAX = 20;

const dir = temporaryDir();
test.after.always(() => removeDir(dir));

function bench(...args: string[]) {
  return runProgram(process.execPath, [MAIN, 'apps', '--nodes', 1, '--backlog', 20, ...args]);
}

async function startRedis(t: ExecutionContext, options: readonly string[] = []) {
  const ports = await freePorts(1);
  const redis = RedisServer.launch(ports[0], dir, options);
  t.teardown(() => redis.kill());
  await redis.ready(READY_MS);
  return { ports, pids: [] };
}

test.serial('a failure of a baseline is shown in its cell, and the benchmark continues and succeeds', async (t) => {
  const checkout = join(dir, 'limited');
  mkdirSync(join(checkout, 'dist/program'), { recursive: true });
  writeFileSync(join(checkout, 'package.json'), '{}');
  const program = `process.argv.push('--maxclients', '${CLIENTS_MAX}'); import(${JSON.stringify(NODE_PROGRAM)});`;
  writeFileSync(join(checkout, 'dist/program/main.js'), program);
  const { code, output, errorOutput } = await bench('--only', 'brpop,redlock', '--compare', checkout);
  t.is(code, 0, errorOutput);
  t.regex(output, /^brpop: idle .* % +FAILED .* %$/m);
  t.regex(output, /^redlock: backlog +5( +[\d,.]+ \(\S+\)){5}$/m);
});

test.serial('a round leaves no data or sweep behind, and all targets restart if one has failed', async (t) => {
  const ports: number[] = [];
  const observed = (target: Target): Target => ({
    ...target,
    async start(count) {
      const servers = await target.start(count);
      ports.push(servers.ports[0]);
      return servers;
    },
  });
  const lineup = new Lineup([REDIS, workingTree([])].map(observed), 1, PLAN);
  t.teardown(() => lineup.stop());
  const failures = async () => (await lineup.runRound(SHARED_CONNECTION, 0)).map(({ failure }) => failure?.kind);
  t.deepEqual(await failures(), [undefined, undefined]);
  await sendCommand(ports[0], 'CONFIG', 'SET', 'maxmemory', '1');
  await sendCommand(ports[1], 'SET', 'leftover', '1');
  t.deepEqual(await failures(), ['failed', undefined]);
  t.is(await infoField(ports[1], 'dynamo', 'flush_sweep_partitions_left'), '0');
  t.is(await sendCommand(ports[1], 'GET', 'leftover'), null);
  t.is(ports.length, 2);
  t.deepEqual(await failures(), [undefined, undefined]);
  t.is(ports.length, 4);
});

for (const [args, message] of [
  [`--only brpop --option maxclients=${CLIENTS_MAX}`, /brpop on working tree: failed at the start/],
  ['--compare no-such-revision', /git knows no commit/],
  ['--only nothing', /--only: expected/],
] as const) {
  test.serial(`the application benchmark exits with 1 for ${args}`, async (t) => {
    const { code, output, errorOutput } = await bench(...args.split(' '));
    t.is(code, 1);
    t.regex(output + errorOutput, message);
  });
}

test.serial('an application that gets no replies is ended as stalled', async (t) => {
  const servers = await startRedis(t);
  await sendCommand(servers.ports[0], 'CLIENT', 'PAUSE', `${READY_MS}`, 'WRITE');
  t.like(await runApplication(SHARED_CONNECTION, servers, { ...PLAN, stallMs: 2000 }), {
    failure: { kind: 'stalled' },
  });
});

test.serial('an application that gets wrong replies reports them, and is still measured', async (t) => {
  const servers = await startRedis(t, ['--rename-command', 'incr', 'unused', '--rename-command', 'decr', 'incr']);
  const outcome = await runApplication(SHARED_CONNECTION, servers, PLAN);
  t.regex(problemsOf(outcome).join(), /wrong in backlog/);
  t.is(outcome.phases.at(-1)?.name, 'clean-up');
});
