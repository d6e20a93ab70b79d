/** Foreign nodes are rejected, and both sides log why. A former cluster member refuses to run standalone. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { WAITING_LOG_PERIOD_MS } from '../../cluster/membership/limits.js';
import { joiningNode } from '../../scripts/harness/processes/local-nodes.js';
import { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../scripts/harness/processes/wait.js';
import { type LogLine, logLines } from './log-lines.js';
import { portPairs, READY_MS, TestCluster } from './processes.js';

const ENDED_MS = 120_000;

test.serial(
  'a node with a different secret, cluster name or partition count is rejected, and both sides log it',
  async (t) => {
    const outsiderPorts = await portPairs(3);
    const cluster = await start(t);
    const first = cluster.node(0);
    const peerPort = peerPortOf(first);
    const rows: [string[], RegExp][] = [
      [['--cluster-secret-file', '', '--cluster-secret', 'another secret of 16 and more'], /different cluster secrets/],
      [['--cluster-name', 'another'], /different cluster names/],
      [['--partitions', '128'], /128 partitions/],
    ];
    for (const [index, [args, reason]] of rows.entries()) {
      const ports = outsiderPorts[index];
      if (ports === undefined) return t.fail();
      const outsider = joiningNode(cluster.dir, ports, [{ port: first.port, peerPort }], args);
      t.teardown(() => outsider.kill());
      void outsider.launch();
      const refusal = (node: NodeProcess) =>
        linesOf(node).find(({ what, reason: why }) => what === 'link refused' && reason.test(String(why)));
      const hasLogged = (node: NodeProcess) => () => refusal(node) !== undefined || node.logTail();
      await waitUntil('the rejected node logs the reason', READY_MS, hasLogged(outsider));
      await waitUntil('the seed logs the reason', READY_MS, hasLogged(first));
      t.like(refusal(outsider), { audit: true, from: `127.0.0.1:${peerPort}` });
      t.regex(String(refusal(first)?.from), /^127\.0\.0\.1:\d+$/);
      t.regex(String(refusal(first)?.who), /^[0-9a-f]{40}$/);
      // Filter by reason, because on a slow machine the first attempt may fail for a different one.
      const waits = () => waitsOf(outsider).filter(({ reason: why }) => reason.test(String(why)));
      await waitUntil(
        'the rejected node logs that it is waiting',
        READY_MS,
        () => waits().length > 0 || outsider.logTail(),
      );
      const [, ...again] = waits();
      for (const { waitedMs } of again)
        t.true(Number(waitedMs) >= WAITING_LOG_PERIOD_MS, 'the log line was repeated too soon');
    }
    t.is(await infoField(first.port, 'membership', 'members'), '2');
  },
);

test.serial('separately founded clusters with the same secret do not merge, and both log the refusal', async (t) => {
  const cluster = await start(t);
  const others = await start(t, ['--cluster-secret-file', join(cluster.dir, 'cluster-secret')]);
  const [first, second] = [cluster.node(0), others.node(0)];
  const peerPort = peerPortOf(second);
  // Retry, because the handshake can time out on a slow machine.
  await waitUntil('CLUSTER MEET reports different clusters', READY_MS, async () => {
    const meeting = sendCommand(first.port, 'CLUSTER', 'MEET', '127.0.0.1', `${second.port}`, `${peerPort}`);
    const reply = await meeting.catch(String);
    return /different clusters/.test(String(reply)) || String(reply);
  });
  const ids = [await sendCommand(first.port, 'CLUSTER', 'MYID'), await sendCommand(second.port, 'CLUSTER', 'MYID')];
  const refusals = [first, second].map((node) => linesOf(node).filter(({ what }) => what === 'gossip refused'));
  t.is(refusals[0]?.length, 1);
  t.true((refusals[1]?.length ?? 0) >= 1, 'one refusal is logged per attempt');
  t.like(refusals[0]?.[0], { audit: true, who: ids[1], from: `127.0.0.1:${peerPort}` });
  t.like(refusals[1]?.[0], { audit: true, who: ids[0] });
  t.regex(String(refusals[1]?.[0]?.from), /^127\.0\.0\.1:\d+$/);
});

test.serial('a joining node logs why its seed is unreachable, and joins once the seed is up', async (t) => {
  const cluster = await start(t);
  const first = cluster.node(0);
  await first.kill();
  const [ports] = await portPairs(1);
  if (ports === undefined) return t.fail();
  const peerPort = peerPortOf(first);
  const joiner = joiningNode(cluster.dir, ports, [{ port: first.port, peerPort }], []);
  t.teardown(() => joiner.kill());
  void joiner.launch();
  await waitUntil(
    'the joining node logs that it is waiting',
    READY_MS,
    () => waitsOf(joiner).length > 0 || joiner.logTail(),
  );
  const [waits] = waitsOf(joiner);
  t.like(waits, { seed: `127.0.0.1:${peerPort}` });
  t.regex(String(waits?.reason), /ECONNREFUSED/);
  await cluster.revive(0);
  await joiner.ready(2, READY_MS);
});

test.serial(
  'a cluster member started without its secret refuses to run standalone and exits with code 1',
  async (t) => {
    const cluster = await start(t);
    const first = cluster.node(0);
    t.is(await sendCommand(first.port, 'SET', 'k', 'v'), 'OK');
    await first.kill();
    const { port, logPath } = first.start;
    const dir = join(cluster.dir, `${port}`);
    const alone = new NodeProcess({ port, args: ['--dir', dir], environment: {}, logPath });
    t.teardown(() => alone.kill());
    t.deepEqual(await within(alone.launch(), ENDED_MS), { code: 1, signal: null });
    t.regex(alone.logTail(), /belongs to a cluster that 2 nodes have been part of.*'cluster-secret-file'/);
    const secret = join(cluster.dir, 'cluster-secret');
    const named = ['--dir', dir, '--peer-port', `${peerPortOf(first)}`, '--cluster-secret-file', secret];
    const again = new NodeProcess({ port, args: named, environment: {}, logPath });
    t.teardown(() => again.kill());
    void again.launch();
    await again.ready(1, READY_MS);
    t.is(
      await infoField(port, 'membership', 'members'),
      '2',
      'with the secret, the node resumes from its stored membership',
    );
    t.is(await sendCommand(port, 'GET', 'k'), 'v');
  },
);

async function start(t: ExecutionContext, args: readonly string[] = []): Promise<TestCluster> {
  const cluster = await TestCluster.start({ nodeCount: 2, args });
  t.teardown(() => cluster.close());
  return cluster;
}

/** Returns a joining node's log lines about failed attempts to contact a seed. */
function waitsOf(joiner: NodeProcess): LogLine[] {
  return linesOf(joiner).filter(({ msg }) => String(msg).startsWith('could not fetch the membership log from a seed'));
}

function linesOf(node: NodeProcess): LogLine[] {
  return logLines(node.start.logPath);
}

function peerPortOf({ start: { args } }: NodeProcess): number {
  return Number(args[args.indexOf('--peer-port') + 1]);
}
