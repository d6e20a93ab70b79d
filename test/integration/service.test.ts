/** Tests the systemd unit and the Containerfile in scripts/deploy. */
import { chmodSync, chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { longTest } from '../long-test.js';
import { runProgram, TestCluster, temporaryDir } from './processes.js';

const DEPLOY_DIR = fileURLToPath(new URL('../../../scripts/deploy/', import.meta.url));
const unit = readFileSync(join(DEPLOY_DIR, 'cartwheel.service'), 'utf8');

/** Returns all values of a setting in the unit file. */
function valuesOf(setting: string): string[] {
  return [...unit.matchAll(new RegExp(`^${setting}=(.*)$`, 'gm'))].map(([, value = '']) => value);
}

test('the systemd unit uses absolute paths and does not need procps', (t) => {
  const commands = ['ExecStartPre', 'ExecStart', 'ExecReload'].flatMap(valuesOf);
  t.is(commands.length, 4);
  for (const command of commands) t.regex(command, /^\+?\/(?:usr\/)?bin\/(?:chown|env|sh) /);
});

test('systemd stops restarting a service that keeps failing to start', (t) => {
  const [intervalS = 0, burst = 0, pauseS = 0] = ['StartLimitIntervalSec', 'StartLimitBurst', 'RestartSec'].map(
    (name) => Number(valuesOf(name)[0]),
  );
  const slowestStartS = 20;
  t.true(burst * (pauseS + slowestStartS) < intervalS, 'a burst of slow starts fits in StartLimitIntervalSec');
});

test('the service can read a private key that root put in its state directory', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const state = join(dir, 'state');
  mkdirSync(state);
  writeFileSync(join(state, 'node.key'), 'a key');
  chmodSync(join(state, 'node.key'), 0o600);
  // Only root can chown the directory to another user, as systemd does.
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

longTest('the container health check reports whether a node responds, even with a password set', async (t) => {
  const [, check = ''] =
    /^HEALTHCHECK .* CMD (.*)$/m.exec(readFileSync(join(DEPLOY_DIR, 'Containerfile'), 'utf8')) ?? [];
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
