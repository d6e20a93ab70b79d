/** Nodes join, leave and are replaced under load from stock clients. */
import { rmSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import { localNode } from '../../scripts/harness/processes/local-nodes.js';
import { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { connectedPeers, infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../scripts/harness/processes/wait.js';
import { Primaries } from '../../scripts/verify/chaos/replica-digests.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { ElasticLoad, waitUntilConverged } from './elastic-load.js';
import { dirOf, portPairs, READY_MS, TestCluster } from './processes.js';
import { addLink, launchNode, startSite } from './sites/site-fixtures.js';

const WORKERS = byMode(4, 12);
/** Number of write-and-read rounds between two steps of a test. */
const ROUNDS = byMode(30, 200);
const FILLED_KEYS = byMode(2_000, 6_000);
const TIMEOUT_MS = 180_000;
const PARTITIONS = byMode(64, 256);
const QUARTER = PARTITIONS / 4;
const THIRD = Math.floor(PARTITIONS / 3);
const MAP_POLL_MS = 50;
/**
 * A new owner announces a partition after a sixth of `transfer-settle-ms`. All nodes must know the new ring by then, or
 * reads could miss writes. The request timeout is long because many processes may share a core.
 */
const ARGS = [
  ...['--enable-debug-command', 'local', '--request-timeout-ms', '10000', '--partitions', `${PARTITIONS}`],
  ...['--exchange-period-ms', '2000', '--transfer-settle-ms', '6000'],
];

test.serial('a fourth node joins under load with no errors or lost writes, and gets an equal share', async (t) => {
  const cluster = await start(t);
  const load = loadThrough(t, cluster);
  await load.waitForRounds(ROUNDS);
  const joiner = await cluster.join();
  load.add(new Redis(joiner.port, '127.0.0.1'));
  await waitUntilConverged(t, cluster, load);
  await load.waitForRounds(ROUNDS);
  await verifyLoad(t, cluster, load);
  t.deepEqual(await tokensOf(joiner.port), [QUARTER, QUARTER, QUARTER, QUARTER]);
  t.is(await infoField(joiner.port, 'membership', 'partitions_held'), `${3 * QUARTER}`);
});

longTest('a node leaves under load, exits with code 0, and no write is lost', async (t) => {
  const cluster = await start(t, 4);
  const load = loadThrough(t, cluster, 3);
  await load.waitForRounds(ROUNDS);
  const end = await cluster.leave(cluster.node(3));
  t.deepEqual(end, { code: 0, signal: null });
  await waitUntilConverged(t, cluster, load);
  await load.waitForRounds(ROUNDS);
  await verifyLoad(t, cluster, load);
  t.deepEqual((await tokensOf(cluster.node(0).port)).sort(), [THIRD, THIRD, THIRD + 1]);
});

longTest('a new node replaces a dead one', async (t) => {
  const cluster = await start(t, 4);
  const dead = cluster.node(2);
  const id = String(await sendCommand(dead.port, 'CLUSTER', 'MYID'));
  const load = loadThrough(t, cluster, 2);
  await load.waitForRounds(ROUNDS);
  const before = await primariesWhenConnected(cluster);
  await dead.kill();
  cluster.forget(dead);
  const replacement = await cluster.join(['--replace', id]);
  await waitUntilConverged(t, cluster, load);
  const after = await primariesWhenConnected(cluster);
  t.is(
    after.text,
    before.text.replaceAll(`${dead.port}`, `${replacement.port}`),
    'the tokens of the other nodes are unchanged',
  );
  await load.waitForRounds(ROUNDS);
  await verifyLoad(t, cluster, load);
});

longTest('CLUSTER MEET adds a fresh node to a cluster', async (t) => {
  const cluster = await start(t);
  const load = loadThrough(t, cluster);
  await load.waitForRounds(ROUNDS);
  const { node, peerPort } = await cluster.startAlone();
  // Retry, because the handshake can time out on a slow machine.
  await waitUntil('CLUSTER MEET succeeds', TIMEOUT_MS, async () => {
    const reply = await sendCommand(
      cluster.node(1).port,
      'CLUSTER',
      'MEET',
      '127.0.0.1',
      `${node.port}`,
      `${peerPort}`,
    );
    return reply === 'OK' || String(reply);
  });
  await waitUntilConverged(t, cluster, load);
  await verifyLoad(t, cluster, load);
  t.deepEqual(await tokensOf(node.port), [QUARTER, QUARTER, QUARTER, QUARTER]);
});

test.serial('CLUSTER MEET refuses a node whose flush, swap or other shared state would prevail', async (t) => {
  const cluster = await start(t, 1);
  const { port } = cluster.node(0);
  await sendCommand(port, 'FT.CREATE', 'idx', 'PREFIX', '1', 'doc:', 'SCHEMA', 'n', 'NUMERIC');
  await sendCommand(port, 'HSET', 'doc:1', 'n', '1');
  const [unused] = await portPairs(1);
  for (const command of [
    ['FLUSHALL'],
    ['SWAPDB', '0', '1'],
    ['FT.CREATE', 'idx', 'PREFIX', '1', 'other:', 'SCHEMA', 'n', 'NUMERIC'],
    ['FUNCTION', 'FLUSH'],
    ['ACL', 'SETUSER', 'app', 'off'],
    ['REPLICAOF', '127.0.0.1', `${unused.port}`],
  ]) {
    const { node, peerPort } = await cluster.startAlone();
    t.is(await sendCommand(node.port, ...command), 'OK');
    t.regex(await meet(port, node.port, peerPort), /needs an empty directory/, command.join(' '));
    await node.kill();
    cluster.forget(node);
  }
  t.deepEqual(await sendCommand(port, 'FT.SEARCH', 'idx', '*', 'NOCONTENT'), [1, 'doc:1']);
});

test.serial('a single node that was linked to a site joins no cluster, even without its site options', async (t) => {
  const cluster = await start(t, 1);
  const { port } = cluster.node(0);
  await sendCommand(port, 'SET', 'key', 'value');
  const [own, other] = await portPairs(2);
  const { start: options } = localNode(cluster.dir, own, ARGS);
  const site = await startSite(t, 'other');
  const siteArgs = ['--site-name', 'own', '--link-port', `${other.port}`, '--link-secret-file', site.secretFile];
  const started = async (args: readonly string[]): Promise<NodeProcess> => {
    const node = new NodeProcess({ ...options, args: [...options.args, ...args] });
    t.teardown(() => node.kill());
    await launchNode(node);
    return node;
  };
  for (const args of [siteArgs, []]) {
    const node = await started(args);
    if (args === siteArgs) await addLink(own, site.linkPort);
    t.regex(await meet(port, own.port, own.peerPort), /needs an empty directory/);
    await node.kill();
  }
  const peers = [own, other].map((each) => `127.0.0.1:${each.port}@${each.peerPort}`);
  await t.throwsAsync(started(['--peers', ...peers]), { message: /must join with an empty directory/ });
});

test.serial('CLUSTER MEET refuses a node whose strict rules would prevail', async (t) => {
  const cluster = await start(t, 1, ['--strict', 'yes']);
  const { port } = cluster.node(0);
  const { node, peerPort } = await cluster.startAlone();
  for (const each of [port, node.port])
    await waitUntil(
      'keys are strict',
      TIMEOUT_MS,
      async () => (await infoField(each, 'dynamo', 'strict_state')) === 'on' || 'not yet',
    );
  await sendCommand(port, 'SET', 'key', 'value');
  t.regex(await meet(port, node.port, peerPort), /has a strict keyspace/);
});

test.serial(
  'a member that starts alone on a new disk returns to its cluster, although it is sent a flush',
  async (t) => {
    const cluster = await start(t, 1);
    const { port } = cluster.node(0);
    const { node, peerPort } = await cluster.startAlone();
    t.is(await meet(port, node.port, peerPort), 'OK');
    await waitUntil('the nodes are connected', TIMEOUT_MS, async () => (await connectedPeers(port)) === 1 || 'no link');
    t.is(await sendCommand(port, 'FLUSHALL'), 'OK');
    await node.kill();
    rmSync(dirOf(node), { recursive: true });
    await cluster.revive(1);
    t.is(await connectedPeers(node.port), 1);
  },
);

test.serial('a member that is flushed while it runs alone on a new disk logs how to rejoin', async (t) => {
  const cluster = await start(t, 1);
  const first = cluster.node(0);
  const { node, peerPort } = await cluster.startAlone();
  t.is(await sendCommand(first.port, 'SET', 'key', 'value'), 'OK');
  t.is(await meet(first.port, node.port, peerPort), 'OK');
  await first.ready(1, READY_MS);
  await Promise.all([first.kill(), node.kill()]);
  rmSync(dirOf(node), { recursive: true });
  void node.launch();
  await node.ready(0, READY_MS);
  t.is(await sendCommand(node.port, 'FLUSHALL'), 'OK');
  void first.launch();
  const advice = `that of node ${await sendCommand(node.port, 'CLUSTER', 'MYID')} was founded later`;
  for (const each of [node, first])
    await waitUntil('the refusal is logged', TIMEOUT_MS, async () => each.logTail(50).includes(advice) || 'not yet');
  t.is(await connectedPeers(node.port), 0);
  await node.kill();
  rmSync(dirOf(node), { recursive: true });
  await cluster.revive(1);
  await waitUntil(
    'the key is read',
    TIMEOUT_MS,
    async () => (await sendCommand(first.port, 'GET', 'key')) === 'value' || 'lost',
  );
});

test.serial('the directory of a flushed standalone node starts neither with seeds nor as a founder', async (t) => {
  const cluster = await start(t, 1);
  const [own, other] = await portPairs(2);
  const { start: options } = localNode(cluster.dir, own, ARGS);
  const started = async (args: readonly string[]): Promise<NodeProcess> => {
    const node = new NodeProcess({ ...options, args: [...args] });
    t.teardown(() => node.kill());
    void node.launch();
    await node.ready(0, READY_MS);
    return node;
  };
  const withoutSecret = options.args.toSpliced(options.args.indexOf('--cluster-secret-file'), 2);
  const standalone = await started(withoutSecret);
  t.is(await sendCommand(own.port, 'FLUSHALL'), 'OK');
  await standalone.kill();
  const [, seedPort] = /@(\d+)/.exec(String(await sendCommand(cluster.node(0).port, 'CLUSTER', 'NODES'))) ?? [];
  const peers = ['--peers', ...[own, other].map(({ port, peerPort }) => `127.0.0.1:${port}@${peerPort}`)];
  const refusal = { message: /must join with an empty directory/ };
  for (const joining of [peers, ['--seeds', `127.0.0.1:${seedPort}`]])
    await t.throwsAsync(started([...options.args, ...joining]), refusal);
  const filled = await started(withoutSecret);
  t.is(await sendCommand(own.port, 'SET', 'key', 'value'), 'OK');
  await filled.kill();
  await t.throwsAsync(started([...options.args, ...peers]), refusal);
});

longTest('a join resumes after the joining node, and then a source node, is killed', async (t) => {
  const cluster = await start(t, 3, ['--background-rate-max', '500', '--background-rate-min', '500']);
  const load = loadThrough(t, cluster, 1);
  await load.waitForRounds(ROUNDS);
  await fill(cluster.node(0).port, FILLED_KEYS);
  const joiner = await cluster.join();
  const first = await partlyReceived(joiner.port, 3 * QUARTER);
  await joiner.kill();
  void joiner.launch();
  await joiner.ready(0, TIMEOUT_MS);
  const second = await partlyReceived(joiner.port, first);
  t.true(second <= first, 'partitions received before the crash are kept');
  const source = cluster.node(2);
  await source.kill();
  void source.launch();
  await waitUntilConverged(t, cluster, load);
  await load.end();
  for (const { port } of cluster.nodes) {
    t.deepEqual(await load.wrongKeysAt(port), [], `through port ${port}`);
    t.deepEqual(await missingKeysAt(port, FILLED_KEYS), [], `through port ${port}`);
  }
});

longTest(
  'ioredis Cluster keeps working while the cluster grows from three nodes to five and shrinks to four',
  async (t) => {
    const cluster = await start(t);
    const client = new Cluster(
      cluster.ports.map((port) => ({ host: '127.0.0.1', port })),
      { slotsRefreshInterval: 500 },
    );
    const load = new ElasticLoad([client], WORKERS);
    t.teardown(() => load.end());
    await load.waitForRounds(ROUNDS);
    const maps = new SlotMapWatcher(cluster.node(0).port);
    t.teardown(() => maps.end());
    const joiners = await Promise.all([cluster.join(), cluster.join()]);
    await waitUntilConverged(t, cluster, load);
    await maps.end();
    t.true(maps.seen.size > 2, 'partitions moved incrementally');
    for (const { port } of joiners) t.true(maps.last.includes(`${port}`));
    await load.waitForRounds(ROUNDS);
    t.deepEqual(await cluster.leave(cluster.node(1)), { code: 0, signal: null });
    await waitUntilConverged(t, cluster, load);
    await load.waitForRounds(ROUNDS);
    // The client refreshes its slot map periodically.
    await waitUntil('the client knows the current members', TIMEOUT_MS, () => {
      const known = client.nodes('master').map(({ options }) => options.port);
      return known.sort().join() === cluster.ports.sort().join() || known.join();
    });
    await verifyLoad(t, cluster, load);
  },
);

async function start(t: ExecutionContext, nodeCount = 3, args: readonly string[] = []): Promise<TestCluster> {
  t.timeout(900_000);
  const cluster = await TestCluster.start({ nodeCount, args: [...ARGS, ...args] });
  t.teardown(() => cluster.close());
  return cluster;
}

/** Resolves to `OK` or the refusal. Retries, because the handshake can time out on a slow machine. */
async function meet(from: number, port: number, peerPort: number): Promise<string> {
  let reply = '';
  await waitUntil('CLUSTER MEET is decided', TIMEOUT_MS, async () => {
    reply = await sendCommand(from, 'CLUSTER', 'MEET', '127.0.0.1', `${port}`, `${peerPort}`).then(String, String);
    return /^OK$|different clusters/.test(reply) || reply;
  });
  return reply;
}

/** Starts a load through the first `nodeCount` nodes (all by default). */
function loadThrough(t: ExecutionContext, cluster: TestCluster, nodeCount = cluster.nodes.length): ElasticLoad {
  const ports = cluster.ports.slice(0, nodeCount);
  const load = new ElasticLoad(
    ports.map((port) => new Redis(port, '127.0.0.1')),
    WORKERS,
  );
  t.teardown(() => load.end());
  return load;
}

async function verifyLoad(t: ExecutionContext, cluster: TestCluster, load: ElasticLoad): Promise<void> {
  await load.end();
  t.deepEqual(load.errors, []);
  t.deepEqual(load.wrong, []);
  for (const port of cluster.ports) t.deepEqual(await load.wrongKeysAt(port), [], `through port ${port}`);
}

/** Returns the first node's view of the primaries, once it is connected to all peers. */
async function primariesWhenConnected(cluster: TestCluster): Promise<Primaries> {
  const { port } = cluster.node(0);
  let primaries = await Primaries.of(port);
  await waitUntil('the first node reaches all others', TIMEOUT_MS, async () => {
    primaries = await Primaries.of(port);
    const connected = await connectedPeers(port);
    return connected === cluster.nodes.length - 1 || `it reaches ${connected}`;
  });
  return primaries;
}

/** Returns each member's token count, as seen by the node at `port`. */
async function tokensOf(port: number): Promise<number[]> {
  const reply = String(await sendCommand(port, 'INFO', 'members'));
  return [...reply.matchAll(/,tokens=(\d+)/g)].map(([, tokens]) => Number(tokens));
}

/** Waits until the node has fewer than `before` partitions left to receive, but at least one. Returns that number. */
async function partlyReceived(port: number, before: number): Promise<number> {
  let left = before;
  await waitUntil('some partitions are received', TIMEOUT_MS, async () => {
    left = Number(await infoField(port, 'membership', 'partitions_to_receive'));
    return (left > 0 && left < before) || `${left} are to be received`;
  });
  return left;
}

const FILL_KEYS = 200;

function fillValue(index: number): string {
  return `value ${index}`;
}

async function fill(port: number, count: number): Promise<void> {
  const client = new Redis(port, '127.0.0.1');
  try {
    for (let at = 0; at < count; at += FILL_KEYS) {
      const indexes = Array.from({ length: Math.min(FILL_KEYS, count - at) }, (_, index) => at + index);
      await client.mset(new Map(indexes.map((index) => [`fill:${index}`, fillValue(index)])));
    }
  } finally {
    client.disconnect();
  }
}

async function missingKeysAt(port: number, count: number): Promise<string[]> {
  const client = new Redis(port, '127.0.0.1');
  try {
    const missing: string[] = [];
    for (let at = 0; at < count; at += FILL_KEYS) {
      const indexes = Array.from({ length: Math.min(FILL_KEYS, count - at) }, (_, index) => at + index);
      const values = await client.mget(indexes.map((index) => `fill:${index}`));
      for (const [position, index] of indexes.entries())
        if (values[position] !== fillValue(index)) missing.push(`fill:${index}`);
    }
    return missing;
  } finally {
    client.disconnect();
  }
}

/** Polls a node for the primaries of all slots, and records the distinct replies. */
class SlotMapWatcher {
  readonly seen = new Set<string>();
  last = '';
  #isOver = false;
  readonly #work: Promise<void>;

  constructor(port: number) {
    this.#work = this.#watch(port);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#work;
  }

  async #watch(port: number): Promise<void> {
    while (!this.#isOver) {
      // Skip a poll that times out on a busy machine.
      const primaries = await Primaries.of(port).catch(() => undefined);
      if (primaries !== undefined) {
        this.seen.add(primaries.text);
        this.last = primaries.text;
      }
      await pause(MAP_POLL_MS);
    }
  }
}
