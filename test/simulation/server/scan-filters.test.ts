/** Tests that replicas apply the filters of `SCAN` and `KEYS`. */

import test from 'ava';
import { compileKeyGlob } from '../../../cluster/bytes/glob.js';
import { KeyWindow } from '../../../cluster/services/scan/key-window.js';
import { FILTER_BYTES_MAX, RESPONSE_WAIT_MS } from '../../../cluster/services/scan/limits.js';
import { ScanResponder } from '../../../cluster/services/scan/scan-responder.js';
import { ReplicaScans } from '../../../cluster/storage/replica/replica-scans.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import type { Client, Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

async function scanAll(client: Client, options: Command): Promise<string[]> {
  const keys: string[] = [];
  let cursor = '0';
  do {
    const [next, page] = (await client.call('SCAN', cursor, ...options)).value as [string, string[]];
    keys.push(...page);
    cursor = next;
  } while (cursor !== '0');
  return keys.sort();
}

const WRITES: Readonly<Record<string, (key: string) => Command>> = {
  string: (key) => ['SET', key, 'x'],
  hash: (key) => ['HSET', key, 'f', 'x'],
  set: (key) => ['SADD', key, 'x'],
};
const PATTERNS = [
  '*',
  'a*',
  'ab*',
  'b?*',
  '*1',
  '[ab]b*2',
  'a\\**',
  'b',
  'ba*',
  'bb*',
  `a${'*'.repeat(FILTER_BYTES_MAX)}`,
];

for (const protocolVersionMax of [VERSION_MAX, VERSION_MAX - 1]) {
  test.serial(
    `filtered scans return the matching keys while a replica lags (protocol ${protocolVersionMax})`,
    async (t) => {
      const play = async (stage: Stage): Promise<void> => {
        const { random } = stage;
        const { machines, cluster } = stage.cluster.small;
        const [writer, reader] = [await stage.connect([machines[0]]), await stage.connect([machines[2]])];
        // The tag makes one partition span several segments.
        const nameOf = (at: number): string =>
          `${random.pick(['a', 'ab', 'a*', 'ba', 'bb'])}${at % 3 ? '{t}' : ''}${at}`;
        const keys = ['b', ...range(900).map(nameOf)];
        const types = new Map<string, string>();
        for (let round = 0; round < 10; round++) {
          const some = round === 0 ? keys : range(40).map(() => random.pick(keys));
          const lags = round % 2 === 1;
          const commands = some
            .filter((key) => !lags || stage.leaderOf(key) === machines[0])
            .flatMap((key): Command[] => {
              const type = random.pick([...Object.keys(WRITES), '']);
              if (type === '') types.delete(key);
              else types.set(key, type);
              return [['DEL', key], ...(type === '' ? [] : [WRITES[type](key)])];
            });
          if (lags) cluster.network.stall(machines[0].host, machines[2].host, 150_000);
          await writer.pipeline(commands);
          for (let left = 3; left > 0; left--) {
            const [pattern, type] = [random.pick(PATTERNS), random.pick([...Object.keys(WRITES), ''])];
            const matches = compileKeyGlob(pattern);
            const named = [...types.keys()].filter((key) => matches(key)).sort();
            const options = ['MATCH', pattern, 'COUNT', random.pick([10, 1000]), ...(type ? ['TYPE', type] : [])];
            const [scanned, listed] = [await scanAll(reader, options), (await reader.call('KEYS', pattern)).value];
            t.deepEqual(
              scanned,
              named.filter((key) => type === '' || types.get(key) === type),
              `${options}`,
            );
            t.deepEqual((listed as string[]).sort(), named, pattern);
          }
          await stage.sleep(300_000);
        }
      };
      await onHealthyCluster(3, 1, play, ROW, {}, { protocolVersionMax });
    },
  );
}

test.serial('replicas send only the keys that match, and list only those with the prefix', async (t) => {
  const count = { sent: 0, listed: 0 };
  const { pages } = ScanResponder.prototype;
  const { add } = KeyWindow.prototype;
  stubMethod(t, ScanResponder.prototype, 'pages', async function (this: ScanResponder, query) {
    const all = await pages.call(this, query);
    for (const page of all) count.sent += page?.rows.length ?? 0;
    return all;
  });
  stubMethod(t, KeyWindow.prototype, 'add', function (this: KeyWindow, hash, key) {
    count.listed++;
    add.call(this, hash, key);
  });
  await onHealthyCluster(3, 1, async (stage) => {
    const client = await stage.connect();
    await client.pipeline(range(1_000).map((at) => WRITES.string(`entry:${at}`)));
    const tags = range(5).map((at) => `tag:${at}:t`);
    await client.pipeline(tags.map(WRITES.set));
    const listings = [
      async () => (await client.call('KEYS', 'tag:*')).value,
      async () => (await client.call('EVAL', "return redis.call('KEYS', 'tag:*')", 0)).value,
      () => scanAll(client, ['MATCH', '*:t']),
      () => scanAll(client, ['TYPE', 'set']),
    ];
    for (const [at, list] of listings.entries()) {
      count.sent = 0;
      t.deepEqual(((await list()) as string[]).sort(), tags);
      t.true(count.sent <= 3 * tags.length);
      if (at < 2) t.true(count.listed <= 3 * tags.length);
    }
  });
});

test.serial('a listing asks slow replicas for few partitions at a time', async (t) => {
  const sizes: number[] = [];
  const { pages } = ScanResponder.prototype;
  const { scanDatabase } = ReplicaScans.prototype;
  stubMethod(t, ScanResponder.prototype, 'pages', function (this: ScanResponder, query) {
    sizes.push(query.positions.length);
    return pages.call(this, query);
  });
  await onHealthyCluster(1, 1, async (stage) => {
    stubMethod(t, ReplicaScans.prototype, 'scanDatabase', async function (this: ReplicaScans, ...args) {
      await stage.sleep(0.7 * RESPONSE_WAIT_MS * 1000);
      return scanDatabase.apply(this, args);
    });
    const client = await stage.connect();
    await client.pipeline(range(200).map((at) => WRITES.string(`entry:${at}`)));
    t.is(((await client.call('KEYS', 'entry:*')).value as string[]).length, 200);
    t.true(sizes.filter((size) => size > 32).length <= 3, `${sizes}`);
  });
});
