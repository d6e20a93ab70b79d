/** Tests the cluster-wide reports while one of three nodes is killed and restarted, and a fourth joins and leaves. */
import test from 'ava';
import { Redis } from 'ioredis';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import type { BigKeysReport, HistoryReport, Report } from '../../server/monitoring/cluster/report-fields.js';
import { TestCluster } from './processes.js';

const TIMEOUT_MS = 180_000;
const GETS_PER_NODE = 100;
const BLOCKED_S = 3;
/** Enough lists that every node is the leader for some. */
const LISTS = 8;
const LIST_ELEMENTS = 600;
/** Filler keys that make the data set larger than a node's memory. */
const FILLERS = 300;
const FILLER_BYTES = 40_000;

async function report<T>(port: number, ...words: string[]): Promise<T> {
  return JSON.parse(String(await sendCommand(port, 'DYNAMO', ...words)));
}

/** Polls a `DYNAMO` report until it satisfies `predicate`, and returns it. */
async function reportWhen<T>(port: number, words: string, predicate: (result: T) => boolean): Promise<T> {
  let result = await report<T>(port, ...words.split(' '));
  await waitUntil(`DYNAMO ${words} tells it`, TIMEOUT_MS, async () => {
    result = await report<T>(port, ...words.split(' '));
    return predicate(result) || JSON.stringify(result);
  });
  return result;
}

const callsIn = ({ perSecond }: HistoryReport): number =>
  Math.round(10 * perSecond.reduce((sum: number, rate) => sum + (rate ?? 0), 0));
const eventsOf = ({ marks }: HistoryReport, id: string): string[] =>
  marks.filter(({ node }) => node === id).map(({ what }) => what);

test.serial('DYNAMO HISTORY aggregates all nodes and records their lifecycle events', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [port, second] = cluster.ports;
  const ids = await Promise.all(cluster.ports.map(async (one) => String(await sendCommand(one, 'CLUSTER', 'MYID'))));
  const client = new Redis(port, '127.0.0.1');
  t.teardown(() => client.disconnect());
  await client.set('key', 'value');
  await client.wait(5, BLOCKED_S * 1000);
  client.disconnect();
  for (const one of cluster.ports)
    for (let left = GETS_PER_NODE; left > 0; left--) await sendCommand(one, 'GET', 'key');
  await sendCommand(second, 'CONFIG', 'SET', 'maxmemory', '64mb', 'maxmemory-policy', 'allkeys-lru');

  const gets = await reportWhen<HistoryReport>(
    port,
    'HISTORY COMMAND get',
    (result) => callsIn(result) === 3 * GETS_PER_NODE,
  );
  t.true(gets.timesMs.every((ms) => ms % gets.stepMs === 0));
  t.is(gets.commands.find(({ name }) => name === 'get')?.calls, 3 * GETS_PER_NODE);
  t.true(gets.p50Us.some((us) => us !== null && us > 0));
  t.is(callsIn(await report(port, 'HISTORY', 'COMMAND', 'get', 'NODE', ids[2])), GETS_PER_NODE);
  const blocked = await report<HistoryReport>(port, 'HISTORY', 'COMMAND', 'wait');
  const at = blocked.p50Us.findIndex((us) => us !== null);
  t.true((blocked.p50Us[at] ?? 0) > BLOCKED_S * 0.95e6);
  const all = await reportWhen<HistoryReport>(port, 'HISTORY', (result) =>
    eventsOf(result, ids[1]).includes('changed'),
  );
  t.not(all.p999Us[at], blocked.p50Us[at]);
  const bounded = all.nodes.find(({ id }) => id === ids[1]);
  t.like(bounded, { memoryMaxBytes: 64 * 2 ** 20, evicts: true, memoryFullInS: null });
  t.true(all.nodes.every(({ diskFreeBytes, memoryBytes }) => diskFreeBytes > 0 && memoryBytes.at(-1) !== null));
  t.is(all.marks.find(({ what }) => what === 'changed')?.detail, 'maxmemory, maxmemory-policy');

  const since = `HISTORY SINCE ${all.timesMs.at(-1)}`;
  await cluster.node(2).kill();
  const down = await reportWhen<HistoryReport>(port, since, (result) => eventsOf(result, ids[2]).includes('down'));
  t.deepEqual(down.silent, [ids[2]]);
  t.true(down.timesMs.every((ms) => !all.timesMs.includes(ms)));
  for (const name of ['HOTKEYS', 'BIGKEYS', 'QUEUES', 'SLOWLOG']) {
    t.deepEqual((await report<Report>(second, name)).silent, [ids[2]]);
  }
  await cluster.revive(2);
  const fourth = await cluster.join();
  const fourthId = String(await sendCommand(fourth.port, 'CLUSTER', 'MYID'));
  await reportWhen<HistoryReport>(port, since, (result) => eventsOf(result, fourthId).length === 2);
  await waitUntil('the fourth node is a full member', TIMEOUT_MS, async () => {
    const info = String(await sendCommand(fourth.port, 'INFO', 'all'));
    return /membership_state:member/.test(info) || info;
  });
  await cluster.leave(fourth);
  const end = await reportWhen<HistoryReport>(port, since, (result) => eventsOf(result, fourthId).includes('left'));
  t.deepEqual(eventsOf(end, ids[2]).sort(), ['down', 'started', 'started', 'up']);
  t.deepEqual(eventsOf(end, ids[1]), ['started', 'changed']);
  t.deepEqual(eventsOf(end, fourthId).sort(), ['joined', 'left', 'started']);
});

test.serial(
  'DYNAMO BIGKEYS lists each key once with data larger than memory, with a node down, and after restarts',
  async (t) => {
    const cluster = await TestCluster.start({ args: ['--maxmemory', '8mb'] });
    const [port] = cluster.ports;
    const client = new Redis(port, '127.0.0.1');
    t.teardown(() => {
      client.disconnect();
      return cluster.close();
    });
    const expected = ['big null'];
    await client.set('big', 'x'.repeat(1_000_000));
    for (let list = LISTS; list > 0; list--) {
      await client.rpush(`list${list}`, ...Array.from({ length: LIST_ELEMENTS * list }, () => 'x'.repeat(60)));
      expected.push(`list${list} ${LIST_ELEMENTS * list}`);
    }
    for (let key = 0; key < FILLERS; key++) await client.set(`filler${key}`, 'x'.repeat(FILLER_BYTES));
    await client.wait(2, 0);
    client.disconnect();
    const isFound = ({ keys, complete }: BigKeysReport): boolean =>
      complete && keys.map(({ key, elements }) => `${key} ${elements}`).join() === expected.join();

    await reportWhen(port, `BIGKEYS ${LISTS}`, isFound);
    await cluster.node(2).kill();
    await reportWhen<BigKeysReport>(
      port,
      `BIGKEYS ${LISTS}`,
      (result) => result.silent.length === 1 && isFound(result),
    );
    await cluster.revive(2);
    for (const index of [0, 1]) await cluster.restart(index, []);
    const result = await reportWhen(cluster.node(2).port, `BIGKEYS ${LISTS}`, isFound);
    t.true(isFound(result));
    t.regex(String(await sendCommand(port, 'INFO', 'healing')), /^background_keys_survey:[1-9]/m);
  },
);
