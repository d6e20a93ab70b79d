import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { listenError } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { basePort, launchLine, launchLocalCluster } from './launch.js';
import { portPairs, READY_MS, runProgram, STOP_MS, TestCluster, temporaryDir } from './processes.js';

function tempDirFor(t: ExecutionContext): string {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  return dir;
}

function runNode(...args: readonly (string | number)[]) {
  return runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, ...args]);
}

test.serial('a single node serves with default quorums and exits with code 0 on SIGTERM', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const node = cluster.node(0);
  t.is(await sendCommand(node.port, 'SET', 'k', 'v'), 'OK');
  const end = await node.stop(STOP_MS, () => t.fail('the node had to be killed'));
  t.is(end?.code, 0, node.logTail());
  await cluster.revive(0);
  t.is(await sendCommand(node.port, 'GET', 'k'), 'v');
});

test.serial("a node starts from standard input in Redis's directory, and keeps only Redis's dump", async (t) => {
  const dir = tempDirFor(t);
  const port = await basePort();
  writeFileSync(join(dir, 'dump.rdb'), 'of Redis');
  for (const isFirst of [true, false]) {
    writeFileSync(join(dir, `temp-${'0'.repeat(16)}.unfinished`), '');
    const node = launchLine(
      t,
      `"${process.execPath}" ${nodeFlags().join(' ')} "${NODE_PROGRAM}" - --dir "${dir}" --save`,
    );
    node.child.stdin?.end(`port ${port}`);
    const readyLines = /"ready to accept connections".*"Ready to accept connections tcp"/s;
    await waitUntil('the node is ready', READY_MS, () => readyLines.test(node.printed()) || node.printed());
    t.is(node.printed().includes('this dump is not loaded'), isFirst);
    t.false(readdirSync(dir).some((name) => name.startsWith('temp-')));
    t.is(await sendCommand(port, 'SAVE'), 'OK');
    node.child.kill();
    t.is(await node.ended, 0);
  }
  t.deepEqual(
    readdirSync(dir)
      .filter((name) => name.startsWith('dump'))
      .sort(),
    ['dump.rdb', 'dump.rdb.kept-1'],
  );
  t.is(readFileSync(join(dir, 'dump.rdb.kept-1'), 'utf8'), 'of Redis');
});

longTest('a node without TLS ignores SIGHUP and logs that it did', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const node = cluster.node(0);
  node.signal('SIGHUP');
  const log = (): string => readFileSync(node.start.logPath, 'utf8');
  await waitUntil('the signal is logged', READY_MS, () => /SIGHUP is ignored/.test(log()) || 'not yet');
  t.is(await sendCommand(node.port, 'SET', 'k', 'v'), 'OK');
});

test.serial('SIGHUP loads the ACL file only if it has changed and is valid', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const aclFile = join(dir, 'users.acl');
  writeFileSync(aclFile, 'user shop on >old\n');
  const cluster = await TestCluster.start({ nodeCount: 1, args: ['--aclfile', aclFile] });
  t.teardown(() => cluster.close());
  const node = cluster.node(0);
  const reload = async (logged: string): Promise<unknown> => {
    node.signal('SIGHUP');
    await waitUntil('the signal is logged', READY_MS, () => node.logTail().includes(logged) || node.logTail());
    return sendCommand(node.port, 'ACL', 'USERS');
  };
  await sendCommand(node.port, 'ACL', 'SETUSER', 'extra');
  t.deepEqual(await reload('is unchanged'), ['default', 'extra', 'shop']);
  writeFileSync(aclFile, 'user shop on >new nonsense\n');
  t.deepEqual(await reload('invalid'), ['default', 'extra', 'shop']);
  writeFileSync(aclFile, 'user shop on >new\n');
  t.deepEqual(await reload('is reloaded'), ['default', 'shop']);
  t.is(await sendCommand(node.port, 'AUTH', 'shop', 'new'), 'OK');
  await t.throwsAsync(sendCommand(node.port, 'AUTH', 'shop', 'old'), { message: /WRONGPASS/ });
});

longTest('SHUTDOWN stops a node cleanly', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const node = cluster.node(0);
  await sendCommand(node.port, 'SET', 'k', 'v');
  // No reply: the connection is closed.
  await t.throwsAsync(sendCommand(node.port, 'SHUTDOWN'), { message: /closed|ECONNRESET/ });
  await waitUntil('the node exits', STOP_MS, () => node.pid === undefined || 'it runs');
  await cluster.revive(0);
  t.is(await sendCommand(node.port, 'GET', 'k'), 'v');
});

test.serial('an unknown option is named on standard error, with exit code 1', async (t) => {
  const { code, errorOutput } = await runNode('--no-such-option', 'x', '--dir', tempDirFor(t));
  t.is(code, 1);
  t.regex(errorOutput, /no-such-option/);
});

test.serial('a mistyped subcommand prints a suggestion and exits with code 1', async (t) => {
  const { code, errorOutput } = await runNode('staus');
  t.is(code, 1);
  t.regex(errorOutput, /'staus' .* did you mean 'cartwheel status'\?/);
});

test.serial('a data directory that cannot be created is reported, with exit code 1', async (t) => {
  const { code, errorOutput } = await runNode('--port', '0', '--dir', '/proc/nope');
  t.is(code, 1);
  t.regex(errorOutput, /\/proc\/nope.*dir/);
});

test.serial('an invalid option value is reported with the option name and bounds, with exit code 1', async (t) => {
  const { code, errorOutput } = await runNode('--port', '70000', '--dir', tempDirFor(t));
  t.is(code, 1);
  t.regex(errorOutput, /port/);
  t.regex(errorOutput, /70000/);
  t.regex(errorOutput, /65535/);
});

test.serial('a bad value in a configuration file is named with its bounds, with exit code 1', async (t) => {
  const dir = tempDirFor(t);
  const path = join(dir, 'cartwheel.conf');
  writeFileSync(path, '# as in redis.conf\nport 7001\nr 17\n');
  const { code, errorOutput } = await runNode(path, '--dir', join(dir, 'data'));
  t.is(code, 1);
  t.regex(errorOutput, /'r'/);
  t.regex(errorOutput, /'17'.*1 to 16|1 to 16.*'17'/s);
});

longTest('a port in use is named on standard error, with exit code 1', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const [other] = await portPairs(1);
  const { port } = cluster.node(0);
  const args = ['--port', port, '--peer-port', other?.peerPort ?? 0, '--dir', tempDirFor(t)];
  const { code, output, errorOutput } = await runNode(...args);
  t.is(code, 1);
  t.regex(output + errorOutput, new RegExp(`${port}`));
  t.regex(output + errorOutput, /in use/i);
});

longTest('a peer port in use is reported in one line, with exit code 1', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const [free] = await portPairs(1);
  const { port } = cluster.node(0);
  const secret = ['--cluster-secret', 'a secret of this test'];
  const args = ['--port', free?.port ?? 0, '--peer-port', port, ...secret, '--dir', tempDirFor(t)];
  const { code, errorOutput } = await runNode(...args);
  const expected = `cartwheel: cannot listen on 127.0.0.1:${port} for other nodes (peer-port): the address is in use\n`;
  t.deepEqual([code, errorOutput], [1, expected]);
});

test.serial('startup errors strip terminal escape sequences', async (t) => {
  const { code, errorOutput } = await runNode('--port', '\x1b[31mred\x1b[0m');
  t.is(code, 1);
  t.regex(errorOutput, /^cartwheel: bad value 'red' for option 'port'/);
});

longTest('a node refuses to start on a data directory that is in use', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const [free] = await portPairs(1);
  const dir = join(cluster.dir, `${cluster.node(0).port}`);
  const args = ['--port', free?.port ?? 0, '--peer-port', free?.peerPort ?? 0, '--dir', dir];
  const { code, output, errorOutput } = await runNode(...args);
  t.is(code, 1);
  t.true((output + errorOutput).includes(dir), output + errorOutput);
});

test.serial(
  'the local cluster prints how to connect, protects its secret file and stops all nodes on SIGINT',
  async (t) => {
    const dir = tempDirFor(t);
    const base = await basePort();
    const { child, printed, ended } = launchLocalCluster(t, ['--base-port', base, '--dir', dir]);
    await waitUntil(
      'the connect command is printed',
      READY_MS,
      () => printed().includes(`redis-cli -p ${base}`) || printed(),
    );
    const [address = ''] = /http:\S+/.exec(printed()) ?? [];
    t.regex(await (await fetch(address)).text(), /<title>Cartwheel/);
    t.is(await sendCommand(base, 'SET', 'k', 'v'), 'OK');
    t.is(await sendCommand(base + 2, 'GET', 'k'), 'v');
    t.is(statSync(join(dir, 'cluster-secret')).mode & 0o777, 0o600);
    t.deepEqual(
      readdirSync(dir).filter((name) => name.endsWith('.log')),
      [0, 1, 2].map((offset) => `${base + offset}.log`),
    );
    child.kill('SIGINT');
    t.is(await within(ended, STOP_MS), 0, printed());
    for (const port of [base, base + 1, base + 2]) t.is(await listenError(port), undefined);
  },
);

longTest('the local cluster names a port that is in use', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const { port } = cluster.node(0);
  const args = ['--nodes', 1, '--base-port', port, '--dir', tempDirFor(t)];
  const { printed, ended } = launchLocalCluster(t, args);
  t.is(await within(ended, STOP_MS), 1);
  t.regex(printed(), new RegExp(`Port ${port} .* in use`));
});

longTest(
  'the local cluster reports a dead node, keeps serving, and mentions a manually restarted node on exit',
  async (t) => {
    const base = await basePort();
    const dir = tempDirFor(t);
    const { child, printed, ended } = launchLocalCluster(t, ['--base-port', base, '--dir', dir]);
    await waitUntil('the cluster is ready', READY_MS, () => printed().includes('Ctrl-C') || printed());
    const pid = Number(new RegExp(`${base + 1} +process (\\d+)`).exec(printed())?.[1]);
    process.kill(pid, 'SIGKILL');
    const command = (): string | undefined => /To restart it, .*\n +(.*)\n/.exec(printed())?.[1];
    await waitUntil('the restart command is printed', READY_MS, () => command() !== undefined || printed());
    t.true(printed().includes(`Node ${base + 1} has exited (SIGKILL)`));
    t.is(await sendCommand(base, 'SET', 'k', 'v'), 'OK');
    const restarted = launchLine(t, command() ?? '');
    await waitUntil(
      'the node has restarted',
      READY_MS,
      async () => (await sendCommand(base + 1, 'PING')) === 'PONG' || 'no PONG',
    );
    child.kill('SIGTERM');
    t.is(await within(ended, STOP_MS), 0, printed());
    t.true(printed().includes(`Node ${base + 1} was restarted manually`), printed());
    t.false(printed().includes('All nodes have stopped'));
    restarted.child.kill('SIGTERM');
    t.is(await within(restarted.ended, STOP_MS), 0, restarted.printed());
  },
);
