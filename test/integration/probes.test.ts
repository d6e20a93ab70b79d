import test from 'ava';
import { joiningNode, localNodes } from '../../scripts/harness/processes/local-nodes.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { LONG_TIMEOUTS, portPairs, READY_MS, TestCluster, temporaryDir } from './processes.js';

const HEALTHY = '200 ok: the process is running\n';
const READY = '200 ready: this node can serve reads and writes\n';
const NO_QUORUM = '503 no quorum: 1 of 2 required replicas can be reached for writes\n';

async function get(port: number, path: string, headers = {}): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers });
  return `${response.status} ${await response.text()}`;
}

function waitForState(port: number, expected: string): Promise<void> {
  return waitUntil(`/readyz says ${expected}`, READY_MS, async () => {
    const lines = (await get(port, '/healthz')) + (await get(port, '/readyz'));
    return lines.startsWith(HEALTHY + expected) || lines;
  });
}

longTest('a running node is healthy, and ready unless it starts, lacks a quorum or drains', async (t) => {
  const dir = temporaryDir();
  const probes = await freePorts(3);
  const ports = (await portPairs(3)).map((pair, index) => ({ ...pair, consolePort: probes[index] }));
  const args = [...LONG_TIMEOUTS, '--partitions', '8', '--transfer-settle-ms', '10m', '--shutdown-drain-ms', '10m'];
  const [first, second] = localNodes(dir, ports.slice(0, 2), args);
  const joiner = joiningNode(dir, ports[2], [ports[1]], args);
  t.teardown(async () => {
    await Promise.all([first, second, joiner].map((node) => node.kill()));
    removeDir(dir);
  });

  void joiner.launch();
  void first.launch();
  await waitForState(probes[2], '503 starting: this node is loading its data or waiting for its seeds');
  t.regex(await get(probes[2], '/metrics'), /^503 starting/);
  await waitForState(probes[0], NO_QUORUM);
  t.is(await sendCommand(first.port, 'PING'), 'PONG');

  void second.launch();
  for (const port of probes) await waitForState(port, READY);
  t.is(await sendCommand(joiner.port, 'SET', 'key', 'value'), 'OK');

  joiner.signal('SIGTERM');
  await waitForState(probes[2], '503 draining: this node is shutting down');
  t.is(await sendCommand(joiner.port, 'GET', 'key'), 'value');
  await sendCommand(second.port, 'DYNAMO', 'LEAVE');
  await waitForState(probes[1], '503 draining: this node is leaving the cluster');
  await waitForState(probes[0], READY);

  await Promise.all([second.kill(), joiner.kill()]);
  await waitForState(probes[0], NO_QUORUM);
  await t.throwsAsync(sendCommand(first.port, 'SET', 'key', 'other'), { message: /^NOREPLICAS/ });
});

test.serial('the probes need no login and ignore protected mode, and a drained node exits cleanly', async (t) => {
  const [port] = await freePorts(1);
  const cluster = await TestCluster.start({
    nodeCount: 1,
    args: ['--console-port', `${port}`, '--shutdown-drain-ms', '200'],
  });
  t.teardown(() => cluster.close());
  const proxied = { 'x-forwarded-for': '192.0.2.1' };
  t.regex(await get(port, '/metrics', proxied), /^403/);
  t.is(await get(port, '/readyz', proxied), READY);
  await sendCommand(cluster.node(0).port, 'CONFIG', 'SET', 'requirepass', 'secret');
  t.regex(await get(port, '/metrics'), /^401/);
  t.deepEqual([await get(port, '/healthz'), await get(port, '/readyz?verbose')], [HEALTHY, READY]);
  t.like(await cluster.node(0).stop(READY_MS, () => undefined), { code: 0 });
});
