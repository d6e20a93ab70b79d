/**
 * Two linked sites of the release that introduced sites are upgraded one after the other, under load. The link pauses
 * while one is too old.
 */
import { join } from 'node:path';
import test from 'ava';
import { buildRevision } from '../../../scripts/bench/throughput/revision.js';
import { NodeProcess } from '../../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import type { LinkReport } from '../../../server/commands/dynamo/dynamo-link.js';
import { connect } from '../migration/follow-fixtures.js';
import { READY_MS, STOP_MS, temporaryDir } from '../processes.js';
import { addLink, launchNode, startSite } from './site-fixtures.js';

const RELEASE_1_0 = 'b428d4648cfb9e84fdd73289f87ada85498c36db';
const RELEASE_1_1 = '85583302a195d449dcf4ce8bc148bb01eeddb834';
/** Enough for the collections to become large in the middle of the upgrade. */
const ROUNDS_PER_STATE = 60;
const TEST_MS = 900_000;

test('two sites of release 1.0.0 with unmerged writes are upgraded one after the other, and lose nothing', async (t) => {
  const buildDir = temporaryDir();
  t.teardown(() => removeDir(buildDir));
  const { program: released } = await buildRevision(RELEASE_1_0, join(buildDir, '1.0.0'));
  const { program: previous } = await buildRevision(RELEASE_1_1, join(buildDir, '1.1.0'));
  t.timeout(TEST_MS);
  const sites = [await startSite(t, 'fra', [], released), await startSite(t, 'nyc', [], released)];
  await addLink(sites[1], sites[0].linkPort);
  const nodes = sites.map(({ node }) => node);
  const clients = sites.map(({ port }) => connect(t, port));
  t.teardown(() => Promise.all(nodes.map((node) => node.kill())).then(() => undefined));
  const stop = async (at: number) => t.is((await nodes[at].stop(STOP_MS, () => undefined))?.code, 0);
  const start = async (at: number, program: string): Promise<void> => {
    nodes[at] = new NodeProcess({ ...nodes[at].start, program });
    await launchNode(nodes[at]);
  };
  const caughtUp = async (): Promise<void> => {
    for (const { port } of sites)
      await waitUntil(
        'the link',
        READY_MS,
        async () => (await sendCommand(port, 'DYNAMO', 'WAITSITES', '1', '1000')) === 1 || 'it lags',
      );
  };

  /** How many rounds have written the keys of each prefix. Those of `idle` stay unmerged until the end. */
  const rounds = { busy: 0, idle: 0 };
  const writeAt = async (at: number, prefix: keyof typeof rounds = 'busy'): Promise<void> => {
    for (let left = ROUNDS_PER_STATE; left > 0; left--) {
      const [client, name] = [clients[at], `e${rounds[prefix]++}`];
      await Promise.all([
        client.incr(`${prefix}:count`),
        client.expire(`${prefix}:count`, 3_600),
        client.hincrby(`${prefix}:hash`, 'sum', 1),
        client.hset(`${prefix}:hash`, name, name),
        client.zincrby(`${prefix}:scores`, 1, 'sum'),
        client.zadd(`${prefix}:scores`, 0, name),
        client.sadd(`${prefix}:set`, name),
        client.rpush(`${prefix}:list`, name),
      ]);
    }
  };
  const writeAtBoth = () => Promise.all([writeAt(0), writeAt(1)]);
  const check = async (): Promise<void> => {
    await caughtUp();
    for (const client of clients) {
      for (const [prefix, count] of Object.entries(rounds)) {
        const names = Array.from({ length: count }, (_, at) => `e${at}`).sort();
        const sums = [
          client.get(`${prefix}:count`),
          client.hget(`${prefix}:hash`, 'sum'),
          client.zscore(`${prefix}:scores`, 'sum'),
        ];
        t.deepEqual(await Promise.all(sums), [`${count}`, `${count}`, `${count}`], prefix);
        for (const elements of await Promise.all([
          client.hkeys(`${prefix}:hash`),
          client.zrange(`${prefix}:scores`, 0, '-1'),
          client.smembers(`${prefix}:set`),
          client.lrange(`${prefix}:list`, 0, -1),
        ]))
          t.deepEqual(elements.filter((name) => name !== 'sum').sort(), names, prefix);
      }
    }
  };
  const isDelayed = async ({ port }: { port: number }): Promise<boolean> =>
    (JSON.parse(String(await sendCommand(port, 'DYNAMO', 'LINK', 'STATUS'))) as LinkReport).links[0].delaysUpgrade;

  await caughtUp();
  await writeAtBoth();
  await stop(1);
  await Promise.all([writeAt(0), writeAt(0, 'idle')]);
  await clients[0].hset('ttl', 'g', 1);
  await stop(0);
  await start(1, released);
  await clients[1].pipeline().hset('ttl', 'f', 1).expire('ttl', 3_600).hset('ttl', 'f', 2).exec();
  await Promise.all([writeAt(1), writeAt(1, 'idle')]);
  await Promise.all([start(0, NODE_PROGRAM), writeAt(1)]);
  await waitUntil('the link is refused', READY_MS, async () => (await isDelayed(sites[0])) || 'it is not');
  const before = Number(await clients[1].get('busy:count'));
  await writeAtBoth();
  t.is(Number(await clients[1].get('busy:count')), before + ROUNDS_PER_STATE);

  for (const program of [previous, NODE_PROGRAM]) {
    await Promise.all([stop(1), writeAt(0)]);
    await Promise.all([start(1, program), writeAt(0)]);
    await writeAtBoth();
    await check();
    t.false(await isDelayed(sites[0]));
  }
  // The first write keeps the TTL that the old siblings showed.
  const deadline = await clients[0].pexpiretime('ttl');
  await clients[0].hset('ttl', 'g', 2);
  t.true(deadline > 0 && (await clients[0].pexpiretime('ttl')) === deadline);
  await Promise.all([writeAt(0, 'idle'), writeAt(1, 'idle')]);
  await check();
});
