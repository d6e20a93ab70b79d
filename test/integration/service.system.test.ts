/** Runs the commands of the systemd unit and the Containerfile in scripts/deploy. */
import { chmodSync, chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { longTest } from '../long-test.js';
import { runProgram, TestCluster, temporaryDir } from './processes.js';
import { DEPLOY_DIR, valuesOf } from './service-unit.js';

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
