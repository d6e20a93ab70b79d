/** Grows and shrinks the `npm start` cluster, using the commands that it prints and that the manual describes. */
import test, { type ExecutionContext } from 'ava';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../scripts/harness/processes/wait.js';
import { gatherStatus } from '../../server/monitoring/status/gather.js';
import type { ClusterStatus } from '../../server/monitoring/status/status-fields.js';
import { byMode } from '../run-mode.js';
import { basePort, type Launched, launchLine, launchLocalCluster } from './launch.js';
import { READY_MS, temporaryDir } from './processes.js';

const MOVED_MS = 240_000;
const TEST_MS = 900_000;
const KEYS = byMode(40, 200);
/** Shortens a rebalancing delay that is normally half a minute. */
const ENVIRONMENT = { CARTWHEEL_TRANSFER_SETTLE_MS: '1s', CARTWHEEL_PARTITIONS: byMode('32', '256') };

interface LocalCluster extends Launched {
  readonly base: number;
  readonly dir: string;
  /** The printed command for adding a node. */
  readonly joining: string;
}

async function startCluster(t: ExecutionContext): Promise<LocalCluster> {
  t.timeout(TEST_MS);
  const dir = temporaryDir();
  const base = await basePort();
  const cluster = launchLocalCluster(t, ['--base-port', base, '--dir', dir], ENVIRONMENT);
  t.teardown(async () => {
    cluster.child.kill('SIGINT');
    await within(cluster.ended, READY_MS);
    removeDir(dir);
  });
  await waitUntil('the cluster is ready', READY_MS, () => cluster.printed().includes('Ctrl-C') || cluster.printed());
  const [, joining] = /To add a node,.*\n +(.*)\n/.exec(cluster.printed()) ?? [];
  if (joining === undefined) throw new Error(cluster.printed());
  for (let k = 0; k < KEYS; k++) await sendCommand(base, 'SET', `key:${k}`, `value ${k}`);
  return { ...cluster, base, dir, joining };
}

/** Waits until the cluster has `members` reachable members, counts all keys, and has finished rebalancing. */
async function waitUntilStable(port: number, members: number): Promise<ClusterStatus> {
  let status: ClusterStatus | undefined;
  await waitUntil(`the cluster has ${members} members and is balanced`, MOVED_MS, async () => {
    status = await gatherStatus('127.0.0.1', port);
    const isDone =
      status.nodes.length === members &&
      status.agreed &&
      status.keys === KEYS &&
      status.nodes.every((node) => node.reachable && node.state === 'member' && node.toReceive + node.toHandOver === 0);
    return isDone || JSON.stringify(status);
  });
  if (status === undefined) throw new Error('the status was never fetched');
  return status;
}

async function assertAllKeys(t: ExecutionContext, port: number): Promise<void> {
  for (let k = 0; k < KEYS; k++) t.is(await sendCommand(port, 'GET', `key:${k}`), `value ${k}`);
  // DBSIZE may count a lagging replica.
  await waitUntil('all keys are counted', MOVED_MS, async () => {
    const count = await sendCommand(port, 'DBSIZE');
    return count === KEYS || `DBSIZE is ${count}`;
  });
}

test.serial('a single node that was flushed grows into a local cluster, and keeps its keys', async (t) => {
  t.timeout(TEST_MS);
  const [dir, base] = [temporaryDir(), await basePort()];
  t.teardown(() => removeDir(dir));
  for (const nodes of [1, 2, 2]) {
    const { child, printed, ended } = launchLocalCluster(
      t,
      ['--nodes', nodes, '--base-port', base, '--dir', dir],
      ENVIRONMENT,
    );
    try {
      await waitUntil('the start ends', READY_MS, () => /Ctrl-C|Stopping/.test(printed()) || printed());
      t.regex(printed(), /ready:/);
      if (nodes === 1) {
        await sendCommand(base, 'FLUSHALL');
        for (let k = 0; k < KEYS; k++) await sendCommand(base, 'SET', `key:${k}`, `value ${k}`);
      }
      await waitUntilStable(base, nodes);
      await assertAllKeys(t, base + nodes - 1);
    } finally {
      child.kill('SIGINT');
      await within(ended, READY_MS);
    }
  }
});

test.serial(
  'the local cluster is resized with the printed join command, DYNAMO LEAVE, CLUSTER MEET and CLUSTER FORGET',
  async (t) => {
    const { base, joining, printed } = await startCluster(t);
    launchLine(t, joining, ENVIRONMENT);
    const status = await waitUntilStable(base, 4);
    t.deepEqual(
      status.nodes.map(({ share }) => share),
      [0.25, 0.25, 0.25, 0.25],
    );
    await assertAllKeys(t, base + 3);
    t.is(await sendCommand(base + 1, 'DYNAMO', 'LEAVE'), 'OK');
    // This line is printed only for exit code 0.
    await waitUntil(
      'the leaving node has stopped',
      MOVED_MS,
      () => printed().includes(`Node ${base + 1} has stopped`) || printed(),
    );
    await waitUntilStable(base, 3);
    await assertAllKeys(t, base);
    await assertAllKeys(t, base + 3);
    const next = joining.replaceAll(`${base + 3}`, `${base + 4}`).replaceAll(`${base + 10_003}`, `${base + 10_004}`);
    const withoutSeeds = next.replace(/--seeds \S+/, '').replace(/--console-port \S+/, '');
    t.not(withoutSeeds, next);
    launchLine(t, withoutSeeds, ENVIRONMENT);
    await waitUntil(
      'the new node responds',
      READY_MS,
      async () => (await sendCommand(base + 4, 'PING')) === 'PONG' || 'no PONG',
    );
    // Retry, because the handshake can time out on a slow machine.
    await waitUntil('CLUSTER MEET succeeds', READY_MS, async () => {
      const reply = await sendCommand(base + 4, 'CLUSTER', 'MEET', '127.0.0.1', String(base));
      return reply === 'OK' || String(reply);
    });
    await waitUntilStable(base, 4);
    const id = String(await sendCommand(base + 2, 'CLUSTER', 'MYID'));
    await t.throwsAsync(sendCommand(base, 'CLUSTER', 'FORGET', id), { message: /^ERR the node is up/ });
    process.kill(Number(new RegExp(`${base + 2} +process (\\d+)`).exec(printed())?.[1]), 'SIGKILL');
    const forget = async () => (await sendCommand(base, 'CLUSTER', 'FORGET', id)) === 'OK' || 'not yet';
    await waitUntil('CLUSTER FORGET succeeds', READY_MS, forget);
    await waitUntilStable(base, 3);
    await assertAllKeys(t, base + 4);
  },
);
