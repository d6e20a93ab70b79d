/** Real processes pass search indexes on: by replication in both directions, and through a dump. */
import { join } from 'node:path';
import test from 'ava';
import type { Redis } from 'ioredis';
import { start } from '../../../server/embedded/start.js';
import { cartwheel } from '../../unit/server/migration/import-export/fixture.js';
import { TestCluster } from '../processes.js';
import { connectEmptied } from './follow-fixtures.js';
import { connect, eventually, FollowTo } from './follow-to-run.js';

let clusters: TestCluster[];

test.before(async () => {
  clusters = await Promise.all([1, 1].map((nodeCount) => TestCluster.start({ nodeCount })));
});

test.after.always(() => Promise.all(clusters.map((cluster) => cluster.close())));

const portOf = (at: number): number => clusters[at].node(0).port;
const definitionsOf = (client: Redis) => client.call('DYNAMO', 'DATABASES', 'INDEXES');
const findsEmma = async (client: Redis) =>
  /emma/.test(await client.call('FT.SEARCH', 'books', '@genre:{novel}').then(String, String));

async function fill(source: Redis): Promise<void> {
  await source.call('FT.CREATE', 'books', 'SCHEMA', 'genre', 'TAG');
  await source.call('FT.CREATE', 'changed', 'SCHEMA', 'a', 'TAG');
  await source.call('FT.CREATE', 'dropped', 'SCHEMA', 'a', 'TAG');
  await source.hset('emma', 'genre', 'novel');
}

/** Changes the indexes while they are copied, and waits for the same ones at the target. */
async function change(source: Redis, target: Redis): Promise<void> {
  await eventually('the target answers searches', () => findsEmma(target), true);
  for (const name of ['changed', 'dropped']) await source.call('FT.DROPINDEX', name);
  for (const name of ['changed', 'new']) await source.call('FT.CREATE', name, 'SCHEMA', 'b', 'TEXT');
  const sorted = async (client: Redis) => ((await definitionsOf(client)) as string[][]).sort();
  await eventually('the definitions are equal', () => sorted(target), await sorted(source));
}

test.serial('REPLICAOF copies the indexes and their changes, which clients cannot make', async (t) => {
  const [source, target] = [await connectEmptied(t, portOf(0)), await connectEmptied(t, portOf(1))];
  await fill(source);
  await target.call('REPLICAOF', '127.0.0.1', portOf(0));
  await change(source, target);
  await t.throwsAsync(target.call('FT.DROPINDEX', 'books'), { message: /^READONLY/ });
  await target.call('REPLICAOF', 'NO', 'ONE');
});

test.serial('follow --to copies the indexes and their changes, and fails while one is refused', async (t) => {
  const [source, target] = [await connectEmptied(t, portOf(0)), await connectEmptied(t, portOf(1))];
  await fill(source);
  await target.call('FT.CREATE', 'books', 'SCHEMA', 'other', 'TAG');
  const copy = new FollowTo(t, portOf(0), portOf(1), '--merge');
  await change(source, target);
  await target.call('ACL', 'SETUSER', 'default', '-ft.create');
  await source.call('FT.CREATE', 'refused', 'SCHEMA', 'a', 'TAG');
  t.is(await copy.stop(), 1);
  t.regex(copy.errorOutput, /search index "refused": the target refuses it: NOPERM/);
  await target.call('ACL', 'SETUSER', 'default', '+@all');
});

test.serial('SAVE writes the indexes although its user may read no key', async (t) => {
  const source = await connectEmptied(t, portOf(0));
  await fill(source);
  await source.call('ACL', 'SETUSER', 'saver', 'on', '>secret', '+save');
  const saver = source.duplicate({ username: 'saver', password: 'secret', enableReadyCheck: false });
  t.teardown(() => saver.disconnect());
  await saver.save();
  const [, dir] = (await source.config('GET', 'dir')) as string[];
  t.regex((await cartwheel('restore', join(dir, 'dump.rdb'), '--check')).text, /search indexes: 3/);
});

test.serial('follow --to asks for no definitions while there is no index', async (t) => {
  const [source, target] = [await connectEmptied(t, portOf(0)), await connectEmptied(t, portOf(1))];
  await source.set('k', 1);
  await source.config('RESETSTAT');
  const copy = new FollowTo(t, portOf(0), portOf(1));
  await eventually('the key is copied', () => target.get('k'), '1');
  t.is(await copy.stop(), 0);
  t.notRegex(await source.info('commandstats'), /dynamo\|databases/);
});

test.serial('a new index counts as an unsaved change, and start() loads it from the dump', async (t) => {
  const source = await connectEmptied(t, portOf(0));
  await source.hset('emma', 'genre', 'novel');
  await source.save();
  await source.call('FT.CREATE', 'books', 'SCHEMA', 'genre', 'TAG');
  t.notRegex(await source.info('persistence'), /rdb_changes_since_last_save:0\r/);
  await source.save();
  const [, dir] = (await source.config('GET', 'dir')) as string[];
  const embedded = await start({ rdb: join(dir, 'dump.rdb') });
  t.teardown(() => embedded.stop());
  t.true(await findsEmma(connect(t, embedded.port)));
});

test.serial('verify compares the definitions, with the permissions that the manual names', async (t) => {
  const [source, cluster] = [await connectEmptied(t, portOf(0)), await connectEmptied(t, portOf(1))];
  const permissions = '~* +@read +info +ping +select +function|list +cluster|nodes +cluster|slots +cluster|myid';
  await cluster.call('ACL', 'SETUSER', 'reader', 'on', '>secret', ...permissions.split(' '));
  const options = ['-p', portOf(1), '--recheck-delay-ms', 0, '--user', 'reader', '--pass', 'secret'];
  const verify = (...flags: string[]) => cartwheel('verify', `redis://127.0.0.1:${portOf(0)}`, ...options, ...flags);
  const create = (client: Redis, line: string) => client.call('FT.CREATE', ...line.split(' '));
  await create(source, 'books ON HASH PREFIX 2 a: b: SCHEMA title TEXT WEIGHT 1');
  await create(cluster, 'books PREFIX 2 b: a: SCHEMA title TEXT');
  const equal = await verify();
  t.is(equal.code, 0, equal.text);
  await create(source, 'missing SCHEMA a TAG');
  await create(cluster, 'extra SCHEMA a TAG');
  t.deepEqual([(await verify()).code, (await verify('--skip-modules')).code], [1, 0]);
  await create(source, 'other SCHEMA a TAG');
  await create(cluster, 'other SCHEMA a TAG CASESENSITIVE');
  const { code, text } = await verify('--skip-modules');
  t.true(code === 1 && /different: search index "other": field "a", options: none at the source/.test(text), text);
});
