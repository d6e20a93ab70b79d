/** What is in scripts/ to run a node as a service or in a container. */
import { chmodSync, chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { runProgram, TestCluster, temporaryFolder } from './processes.js';

const FOLDER = fileURLToPath(new URL('../../../scripts/deploy/', import.meta.url));
const unit = readFileSync(join(FOLDER, 'cartwheel.service'), 'utf8');

/** The values of a setting of the unit. */
function valuesOf(setting: string): string[] {
  return [...unit.matchAll(new RegExp(`^${setting}=(.*)$`, 'gm'))].map(([, value = '']) => value);
}

test('systemd finds each program by its whole path, also on a system without procps', (t) => {
  const commands = ['ExecStartPre', 'ExecStart', 'ExecReload'].flatMap(valuesOf);
  t.is(commands.length, 4);
  for (const command of commands) t.regex(command, /^\+?\/(?:usr\/)?bin\/(?:chown|env|sh) /);
});

test('a service that can not start is given up', (t) => {
  const [intervalS = 0, burst = 0, pauseS = 0] = ['StartLimitIntervalSec', 'StartLimitBurst', 'RestartSec'].map(
    (name) => Number(valuesOf(name)[0]),
  );
  const slowestStartS = 20;
  t.true(burst * (pauseS + slowestStartS) < intervalS, 'all those starts are within the interval, so that they count');
});

test('the service can read a key that root has put into its folder', async (t) => {
  const folder = temporaryFolder();
  t.teardown(() => removeDir(folder));
  const state = join(folder, 'state');
  mkdirSync(state);
  writeFileSync(join(state, 'node.key'), 'a key');
  chmodSync(join(state, 'node.key'), 0o600);
  // Only root can give a folder to somebody else, as systemd does.
  const service = process.getuid?.() === 0 ? 61_184 : statSync(state).uid;
  chownSync(state, service, statSync(state).gid);
  for (const command of [valuesOf('ExecStartPre')[0], valuesOf('ExecReload')[0]]) {
    const { code, errorOutput } = await runProgram('env', [
      `STATE_DIRECTORY=${state}`,
      'sh',
      '-c',
      command?.slice(1) ?? '',
    ]);
    t.is(code, 0, errorOutput);
    t.is(statSync(join(state, 'node.key')).uid, service);
  }
});

test('the health check of the container says whether a node answers, also one with a password', async (t) => {
  const [, check = ''] = /^HEALTHCHECK .* CMD (.*)$/m.exec(readFileSync(join(FOLDER, 'Containerfile'), 'utf8')) ?? [];
  const healthAt = async (port: number) =>
    (await runProgram('env', [`CARTWHEEL_PORT=${port}`, 'sh', '-c', check])).code;
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const { port } = cluster.node(0);
  t.is(await healthAt(port), 0);
  await sendCommand(port, 'CONFIG', 'SET', 'requirepass', 'sesame');
  t.is(await healthAt(port), 0);
  await cluster.node(0).kill();
  t.is(await healthAt(port), 1);
});
