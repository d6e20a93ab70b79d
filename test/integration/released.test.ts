/** Data directories written by earlier releases open without loss. `released/README.md` describes their contents. */
import test from 'ava';
import { Redis } from 'ioredis';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { logLines } from './log-lines.js';
import { portPairs, READY_MS } from './processes.js';
import { startReleased as start, threeNodes } from './released-cluster.js';

const FIRST = { archive: 'format-7.tgz', secret: 'release-fixture-secret-89bfc78', nodes: threeNodes(8560) };
const WITH_COLLECTIONS = {
  archive: 'format-7-collections.tgz',
  secret: 'release-fixture-secret-99bf5fdb',
  nodes: threeNodes(8580),
};
const SIBLINGS = ['--keyspace', 'cart: reconcile=siblings'];

test.serial('a cluster of disk format 7 serves all its data through every node', async (t) => {
  const nodes = await start(t, FIRST, SIBLINGS);
  for (const { port } of nodes) {
    for (let n = 1; n <= 200; n++) t.is(await sendCommand(port, 'GET', `str:${n}`), `value-${n}`);
    t.is(await sendCommand(port, 'GET', 'ttl:far'), 'x');
    t.is(await sendCommand(port, 'EXPIRETIME', 'ttl:far'), 4_102_444_800);
    t.is(await sendCommand(port, 'GET', 'gone'), null);
    t.is(await sendCommand(port, 'GET', 'count'), '50');
    t.is(await sendCommand(port, 'GET', 'float'), '1.5');
    t.is(await sendCommand(port, 'GET', 'long'), 'L'.repeat(300_000));
    t.is(await sendCommand(port, 'BITCOUNT', 'bin'), 20);
    t.is(await sendCommand(port, 'STRLEN', 'bin'), 5);
    const [, siblings] = (await sendCommand(port, 'GET', 'cart:1', 'CONTEXT')) as [string, string[]];
    t.deepEqual([...siblings].sort(), ['milk,bread', 'milk,eggs']);
    t.is(await sendCommand(port, 'DBSIZE'), 206);
    const other = new Redis({ port, db: 3 });
    t.is(await other.get('otherdb'), '3');
    other.disconnect();
  }
});

longTest('a cluster of disk format 7 serves all its collections through every node', async (t) => {
  const nodes = await start(t, WITH_COLLECTIONS, SIBLINGS);
  for (const { port } of nodes) {
    const is = async (expected: unknown, ...command: readonly string[]): Promise<void> =>
      void t.deepEqual(await sendCommand(port, ...command), expected, `${command.join(' ')} at ${port}`);
    const sorted = async (...command: readonly string[]) => ((await sendCommand(port, ...command)) as string[]).sort();
    for (let n = 1; n < 200; n++) await is(`value-${n}`, 'GET', `str:${n}`);
    for (let n = 1; n <= 20; n++) await is(`late-${n}`, 'GET', `late:${n}`);
    await is(0, 'EXISTS', 'str:200', 'gone', 'hash:gone', 'list:gone');
    await is(4_102_444_800, 'EXPIRETIME', 'hash:far');
    await is('50', 'GET', 'count');
    await is('L'.repeat(300_000), 'GET', 'long');
    t.deepEqual(await sorted('HVALS', 'hash:small'), ['1', '10', 'two', 'yes']);
    const fields = numbers(1, 3000).filter((n) => n !== 1 && n !== 1500 && n !== 3000);
    t.deepEqual(await sorted('HVALS', 'hash:large'), fields.map((n) => `v${n}`).sort());
    await is([-1, 4_102_444_800], 'HEXPIRETIME', 'hash:ttl', 'FIELDS', '2', 'stays', 'goes');
    t.deepEqual(await sorted('SMEMBERS', 'set:small'), ['green', 'red']);
    t.deepEqual(await sorted('SMEMBERS', 'set:large'), numbers(1, 3000, 'm').sort());
    const odd = numbers(1, 3000).filter((n) => n % 2 === 1);
    t.deepEqual(await sorted('SMEMBERS', 'set:removed'), odd.map((n) => `r${n}`).sort());
    await is(['two', '2', 'one', '11'], 'ZRANGE', 'zset:small', '0', '-1', 'WITHSCORES');
    const scores = numbers(11, 3000).flatMap((n) => [`e${n}`, `${n}.5`]);
    await is(scores, 'ZRANGE', 'zset:large', '0', '-1', 'WITHSCORES');
    await is(['A', 'b', 'B', 'c', 'late'], 'LRANGE', 'list:small', '0', '-1');
    await is(numbers(1, 3000, 'x'), 'LRANGE', 'list:large', '0', '-1');
    await is(numbers(702, 2700, 'p'), 'LRANGE', 'list:popped', '0', '-1');
    await is(
      numbers(1, 6)
        .filter((n) => n !== 5)
        .map((n) => [`${n}-1`, ['n', `${n}`]]),
      'XRANGE',
      'stream',
      '-',
      '+',
    );
    await is(
      [
        3,
        '2-1',
        '4-1',
        [
          ['alice', '2'],
          ['bob', '1'],
        ],
      ],
      'XPENDING',
      'stream',
      'workers',
    );
    await is(2500, 'XLEN', 'stream:large');
    await is(1001, 'PFCOUNT', 'hll');
    await is('166274.1516', 'GEODIST', 'geo', 'Palermo', 'Catania');
    await is(3, 'FCALL', 'fixture_add', '0', '1', '2');
    await waitUntil(
      'DBSIZE counts all keys',
      READY_MS,
      async () => (await sendCommand(port, 'DBSIZE')) === 243 || 'not yet',
    );
  }
});

longTest(
  'an obsolete protocol-version-max is raised to the lowest supported version, and this is logged',
  async (t) => {
    const [node] = await start(t, FIRST, [...SIBLINGS, '--protocol-version-max', '1']);
    const lines = () => logLines(node?.start.logPath ?? '');
    t.true(lines().some(({ asked, spoken }) => asked === 1 && spoken === 15));
    const hasLink = () => lines().some(({ msg, version }) => msg === 'the peer is reachable' && version === 15);
    await waitUntil('a link of version 15 is established', READY_MS, () => hasLink() || 'no such link');
  },
);

longTest('a node of disk format 7 reads data from compressed RocksDB tables', async (t) => {
  const [ports] = await portPairs(1);
  t.truthy(ports);
  if (ports === undefined) return;
  const [node] = await start(t, { archive: 'format-7-tables.tgz', secret: FIRST.secret, nodes: [['alone', ports]] });
  const port = node?.port ?? 0;
  t.is(await sendCommand(port, 'DBSIZE'), 400);
  const words = '-the-same-words-again-and-again'.repeat(2);
  for (let n = 1; n <= 400; n++) t.is(await sendCommand(port, 'GET', `key:${n}`), `value-${n}${words}`);
});

function numbers(from: number, to: number): number[];
function numbers(from: number, to: number, prefix: string): string[];
function numbers(from: number, to: number, prefix?: string): (number | string)[] {
  return Array.from({ length: to - from + 1 }, (_, at) => (prefix === undefined ? from + at : `${prefix}${from + at}`));
}
