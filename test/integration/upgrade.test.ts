/** Nodes with different peer protocol versions work together, and are upgraded to the latest one by one. */
import { inspect, isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { Redis } from 'ioredis';
import { VERSION_MAX, VERSION_MIN } from '../../cluster/wire/versions.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { ElasticLoad, waitUntilConverged } from './elastic-load.js';
import { logLines } from './log-lines.js';
import { READY_MS, TestCluster } from './processes.js';

const WORKERS = byMode(6, 12);
const LATEST = ['--protocol-version-max', `${VERSION_MAX}`];
const OLDER = VERSION_MIN;
const EARLIER = ['--protocol-version-max', `${OLDER}`];
const ARGS = ['--enable-debug-command', 'local', '--exchange-period-ms', '2000'];

// The long run starts each half on the old version once, so that every node connects, coordinates and stores in both
// versions.
const HALVES = [
  [0, 1],
  [2, 3],
];
for (const old of byMode(HALVES.slice(0, 1), HALVES)) {
  test.serial(
    `a four-node cluster with nodes ${old.join(' and ')} on an older protocol version works, and is upgraded node by node under load`,
    async (t) => {
      t.timeout(900_000);
      const argsOf = (index: number) => (old.includes(index) ? EARLIER : LATEST);
      const cluster = await TestCluster.start({ nodeCount: 4, args: ARGS, argsOf });
      t.teardown(() => cluster.close());
      const clients = cluster.ports.map((port) => new Redis(port, '127.0.0.1'));
      const load = new ElasticLoad(clients, WORKERS);
      t.teardown(() => load.end());
      await load.waitForRounds(byMode(60, 1000));
      const versions = cluster.nodes.map((_, index) => (old.includes(index) ? OLDER : VERSION_MAX));
      await waitForLinkVersions(cluster, versions);
      for (const [index, client] of clients.entries()) {
        await load.remove(client);
        await cluster.restart(index, LATEST);
        load.add(new Redis(cluster.node(index).port, '127.0.0.1'));
        await load.waitForRounds(byMode(20, 200));
      }
      await waitUntilConverged(t, cluster, load);
      await load.end();
      t.deepEqual(load.errors, []);
      t.deepEqual(load.wrong, []);
      for (const port of cluster.ports) t.deepEqual(await load.wrongKeysAt(port), [], `through port ${port}`);
      await waitForLinkVersions(
        cluster,
        cluster.nodes.map(() => VERSION_MAX),
      );
    },
  );
}

/** Waits until the logs show that every link uses the highest version that both ends support. */
async function waitForLinkVersions(cluster: TestCluster, highest: readonly number[]): Promise<void> {
  for (const [index] of cluster.nodes.entries()) {
    const expected = expectedVersions(cluster, index, highest);
    await waitUntil(`the links of node ${index} use the expected versions`, READY_MS, () => {
      const versions = lastVersions(cluster, index);
      return isDeepStrictEqual(versions, expected) || `${inspect(versions)} instead of ${inspect(expected)}`;
    });
  }
}

/** Returns the protocol version of the node's latest link to each peer, by peer address, from its log. */
function lastVersions(cluster: TestCluster, index: number): Record<string, unknown> {
  const made = logLines(cluster.node(index).start.logPath).filter(({ msg }) => msg === 'the peer is reachable');
  return Object.fromEntries(made.map(({ peer, version }) => [String(peer), version]));
}

/** Returns, by peer address, the highest version that both ends support. */
function expectedVersions(cluster: TestCluster, index: number, highest: readonly number[]): Record<string, number> {
  const own = highest[index] ?? 0;
  const others = [...cluster.nodes.entries()].filter(([other]) => other !== index);
  return Object.fromEntries(
    others.map(([other, { start }]) => {
      const peerPort = start.args[start.args.indexOf('--peer-port') + 1];
      return [`127.0.0.1:${peerPort}`, Math.min(own, highest[other] ?? 0)];
    }),
  );
}
