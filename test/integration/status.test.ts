import { spawn } from 'node:child_process';
import test from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import type { StatusReport } from '../../server/monitoring/cluster/status-report.js';
import type { ClusterStatus } from '../../server/monitoring/status/status-fields.js';
import { longTest } from '../long-test.js';
import { READY_MS, runProgram, TestCluster } from './processes.js';

const HEALTHY = /^healthy\ncluster as .* sees it: 3 nodes, 256 partitions, 20 keys, no transfers/;
const STATUS = [...nodeFlags(), NODE_PROGRAM, 'status'];

test.serial('cartwheel status reports all nodes and the key count, as text and as JSON', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [port = 0] = cluster.ports;
  for (let k = 0; k < 20; k++) await sendCommand(port, 'SET', `k${k}`, 'v');
  let status: ClusterStatus | undefined;
  // Retry, because a node may respond too slowly on a busy machine.
  await waitUntil('all nodes are reachable and respond', READY_MS, async () => {
    const { code, output, errorOutput } = await runProgram(process.execPath, [...STATUS, '--port', port, '--json']);
    if (code !== 0) return errorOutput;
    status = JSON.parse(output) as ClusterStatus;
    const allAnswer = status.nodes.every(({ reachable, answered }) => reachable && answered);
    return (allAnswer && status.keys === 20) || output;
  });
  t.is(status?.asked, `127.0.0.1:${port}`);
  t.deepEqual(
    status?.nodes.map((node) => node.port),
    cluster.ports.toSorted((a, b) => a - b),
  );
  t.true(status?.nodes.every(({ state }) => state === 'member'));
  await waitUntil('the text output reports a healthy cluster', READY_MS, async () => {
    const { code, output } = await runProgram(process.execPath, [...STATUS, '--port', port]);
    return (code === 0 && HEALTHY.test(output)) || output;
  });
});

longTest('DYNAMO STATUS reports the same problems as cartwheel status, plus the view of each node', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [port = 0] = cluster.ports;
  const dead = cluster.node(2);
  const deadId = await sendCommand(dead.port, 'CLUSTER', 'MYID');
  const report = async () => JSON.parse(String(await sendCommand(port, 'DYNAMO', 'STATUS'))) as StatusReport;
  await waitUntil('the cluster is healthy', READY_MS, async () => (await report()).faults.join() || true);
  await dead.kill();
  await sendCommand(port, 'SET', 'missed', 'v');
  let latest = await report();
  await waitUntil('both peers report the node unreachable, and one holds a hint', READY_MS, async () => {
    latest = await report();
    const views = Object.values(latest.views);
    const missing = views.filter(({ unreached }) => unreached.join() === deadId);
    return (missing.length === 2 && views.some(({ hints }) => hints[0]?.node === deadId)) || JSON.stringify(views);
  });
  const { output } = await runProgram(process.execPath, [...STATUS, '--port', port, '--json']);
  t.deepEqual(latest.faults, [`127.0.0.1:${dead.port} is down`]);
  t.deepEqual(latest.faults, (JSON.parse(output) as ClusterStatus).faults);
  t.regex(latest.remedies[0] ?? '', new RegExp(`CLUSTER FORGET ${deadId}`));
  t.deepEqual([...new Set(latest.ring.owners)].sort(), [0, 1, 2]);
  t.is(latest.ring.short.length, latest.partitions);
});

longTest(
  'a restarted node reports catching up until it has all missed writes, including those whose hints were dropped',
  async (t) => {
    const cluster = await TestCluster.start({ args: ['--hint-bytes-max', '1mb'] });
    t.teardown(() => cluster.close());
    const [port = 0] = cluster.ports;
    await cluster.node(2).kill();
    const client = new Redis({ port });
    t.teardown(() => client.disconnect());
    // Each of the two leaders keeps the hints of its own keys.
    const keys = Array.from({ length: 16_000 }, (_, k) => `k${k}`);
    await Promise.all(keys.map((key) => client.set(key, 'v')));
    t.notRegex(await client.info('healing'), /^hints_dropped_full:0\r?$/m);
    await cluster.revive(2);
    await waitUntil('the node has caught up', READY_MS, async () => {
      const { output } = await runProgram(process.execPath, [...STATUS, '--port', port, '--json']);
      const { nodes } = JSON.parse(output) as ClusterStatus;
      return nodes.every(({ reachable, catchesUp }) => reachable && catchesUp === false) || output;
    });
    for (const key of keys.filter((_, k) => k % 40 === 0)) {
      const versions = (await client.call('DYNAMO', 'VERSIONS', key)) as unknown[];
      t.is(versions[versions.indexOf('equal') + 1], 1, key);
    }
  },
);

longTest('status --watch shows a node failure and exits with code 0 on Ctrl-C', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [port = 0] = cluster.ports;
  const child = spawn(process.execPath, [...STATUS, '--port', String(port), '--watch']);
  t.teardown(() => child.kill('SIGKILL'));
  let printed = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    printed += text;
  });
  const ended = new Promise<number | null>((resolve) => child.on('close', (code) => resolve(code)));
  const screens = () => printed.split(/^(?=cluster as )/m);
  const showsHealthy = () => screens().some((screen) => screen.includes('3 nodes') && !screen.includes('DOWN'));
  await waitUntil('the watch shows a healthy cluster', READY_MS, () => showsHealthy() || printed);
  await cluster.node(2).kill();
  const { length } = printed;
  await waitUntil('the first line and the exit code report the failure', READY_MS, async () => {
    const { code, output } = await runProgram(process.execPath, [...STATUS, '--port', port]);
    return (code === 2 && /^UNHEALTHY: 127\.0\.0\.1:\d+ is down\n/.test(output)) || `${code}: ${output}`;
  });
  await waitUntil(
    'the watch shows the node as down',
    READY_MS,
    () => printed.slice(length).includes('DOWN') || printed,
  );
  t.false(printed.includes('\x1b'), 'no escape sequences without a terminal');
  child.kill('SIGINT');
  t.is(await ended, 0);
});

test.serial('cartwheel status reports an unreachable node and exits with code 1', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  const [port = 0] = cluster.ports;
  await cluster.close();
  const { code, output, errorOutput } = await runProgram(process.execPath, [...STATUS, '--port', port]);
  t.is(code, 1);
  t.is(output, '');
  t.regex(errorOutput, new RegExp(`127.0.0.1:${port} can't be reached`));
});
