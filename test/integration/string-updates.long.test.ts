/**
 * Tests read-modify-write string commands through nodes that are not replicas of the key, and during a node failure.
 */
import test from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { READY_MS, TestCluster } from './processes.js';

const NODES = 5;
const KEYS = byMode(['a', 'b', 'c'], ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']);
const WRITERS_PER_NODE = 3;
const ROUNDS_BEFORE = 20;
const ROUNDS_AFTER = 20;
const TIMEOUT_MS = 180_000;

test.serial('string updates behave the same through replica and non-replica nodes', async (t) => {
  // With N = 2 on five nodes, three nodes must forward each request.
  const cluster = await TestCluster.start({ nodeCount: NODES, args: ['--n', '2', '--r', '2', '--w', '2'] });
  t.teardown(() => cluster.close());
  const clients = cluster.ports.map((port) => new Redis(port, '127.0.0.1'));
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  const replies: unknown[] = [];
  for (const client of clients) {
    for (const key of KEYS) {
      await client.del(key);
      replies.push([
        await client.append(key, 'abc'),
        await client.setrange(key, 5, 'x'),
        await client.setbit(key, 7, 0),
        await client.getset(key, 'abc'),
        await client.call('BITFIELD', key, 'INCRBY', 'u8', '8', '1', 'OVERFLOW', 'FAIL', 'INCRBY', 'u8', '8', '255'),
        await client.getex(key, 'EX', 100),
        await client.append(key, '!'),
        (await client.ttl(key)) > 0,
        await client.getdel(key),
        await client.getdel(key),
        await client.setnx(key, 'v'),
        await client.setnx(key, 'w'),
      ]);
    }
    replies.push(await client.msetnx('m1', '\x01', 'm2', '\x02'), await client.bitop('OR', 'm3', 'm1', 'm2'));
    replies.push(
      await client.msetnx('m3', 'x', 'm4', 'x'),
      await client.mget('m3', 'm4'),
      await client.del('m1', 'm2', 'm3'),
    );
  }
  const perKey = [3, 6, 1, '`bc\0\0x', [99, null], 'acc', 4, true, 'acc!', null, 1, 0];
  const perClient = [...KEYS.map(() => perKey), 1, 1, 0, ['\x03', null], 3];
  t.deepEqual(
    replies,
    clients.flatMap(() => perClient),
  );
});

test.serial('each acknowledged APPEND is applied exactly once, through any node and while one node dies', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: NODES });
  t.teardown(() => cluster.close());
  const survivors = cluster.ports.slice(1);
  const writers = survivors.flatMap((port, node) =>
    Array.from({ length: WRITERS_PER_NODE }, (_, index) => new Writer(port, `${node}-${index}`)),
  );
  t.teardown(() => {
    for (const writer of writers) writer.close();
  });
  const work = writers.map((writer) => writer.run());
  const roundsMin = (): number => Math.min(...writers.map(({ rounds }) => rounds));
  await waitUntil('all writers are running', READY_MS, () => roundsMin() >= ROUNDS_BEFORE || `${roundsMin()} rounds`);
  await cluster.node(0).kill();
  const enough = Math.max(...writers.map(({ rounds }) => rounds)) + ROUNDS_AFTER;
  await waitUntil('the writers make progress', TIMEOUT_MS, () => roundsMin() >= enough || `${roundsMin()} rounds`);
  for (const writer of writers) writer.isEnding = true;
  await Promise.all(work);

  const reader = new Redis(survivors[0] ?? 0, '127.0.0.1');
  t.teardown(() => reader.disconnect());
  const counts = new Map<string, number>();
  for (const key of KEYS) {
    const value = (await reader.get(key)) ?? '';
    for (const word of value.split(' ')) counts.set(`${key} ${word}`, (counts.get(`${key} ${word}`) ?? 0) + 1);
  }
  const wrong = writers.flatMap(({ acknowledged, unknown }) => [
    ...acknowledged.filter((word) => counts.get(word) !== 1),
    ...unknown.filter((word) => (counts.get(word) ?? 0) > 1),
  ]);
  t.deepEqual(wrong, []);
  t.deepEqual(
    [...new Set(writers.flatMap(({ errors }) => errors))].filter((text) => !MAY_PERSIST.test(text)),
    [],
  );
  t.log(`${writers.flatMap(({ unknown }) => unknown).length} appends have an unknown outcome`);
});

const MAY_PERSIST = /^INDOUBT .*; (?:a write|it) may still persist$/;

/** Appends unique words to the keys round-robin until stopped. */
class Writer {
  /** Entries have the form `<key> <word>`. */
  readonly acknowledged: string[] = [];
  readonly unknown: string[] = [];
  readonly errors: string[] = [];
  rounds = 0;
  isEnding = false;
  readonly #client: Redis;

  constructor(
    port: number,
    readonly name: string,
  ) {
    this.#client = new Redis(port, '127.0.0.1');
  }

  async run(): Promise<void> {
    while (!this.isEnding) {
      const key = KEYS[this.rounds % KEYS.length] ?? '';
      const word = `${this.name}-${this.rounds++}`;
      try {
        await this.#client.append(key, `${word} `);
        this.acknowledged.push(`${key} ${word}`);
      } catch (error) {
        this.unknown.push(`${key} ${word}`);
        this.errors.push(error instanceof Error ? error.message : String(error));
      }
    }
  }

  close(): void {
    this.#client.disconnect();
  }
}
