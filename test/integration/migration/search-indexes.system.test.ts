/** A Redis without the search module gets all keys of a cluster that has indexes. */
import { join } from 'node:path';
import test from 'ava';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { cartwheel } from '../../unit/server/migration/import-export/fixture.js';
import { runProgram, TestCluster, temporaryDir } from '../processes.js';
import { startSource } from './follow-fixtures.js';
import { connect, eventually, FollowTo } from './follow-to-run.js';

let cluster: TestCluster;
let port: number;

test.before(async (t) => {
  cluster = await TestCluster.start({ nodeCount: 1 });
  port = cluster.node(0).port;
  for (const words of [
    ['FT.CREATE', 'books', 'SCHEMA', 'genre', 'TAG'],
    ['HSET', 'emma', 'genre', 'novel'],
  ])
    t.is((await runProgram('redis-cli', ['-e', '-p', port, ...words])).code, 0);
});

test.after.always(() => cluster.close());

test.serial('Redis loads the file of redis-cli --rdb, in which Cartwheel finds the index', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const file = join(dir, 'dump.rdb');
  t.is((await runProgram('redis-cli', ['-p', port, '--rdb', file])).code, 0);
  t.regex((await cartwheel('import', file, '--check')).text, /search indexes: 1/);
  const redis = await startSource(t, ['--dir', dir]);
  t.is(await redis.client.hget('emma', 'genre'), 'novel');
});

test.serial('follow --to and verify name the index', async (t) => {
  const redis = await startSource(t);
  const copy = new FollowTo(t, port, redis.port);
  await eventually('the key is copied', () => redis.client.hget('emma', 'genre'), 'novel');
  t.is(await copy.stop(), 1);
  t.regex(
    copy.errorOutput,
    /search index "books": the target has no search module \(FT.CREATE books SCHEMA genre TAG\)/,
  );
  const { code, text } = await cartwheel('verify', redis.url, '-p', port, '--recheck-delay-ms', 0);
  t.true(code === 1 && text.includes('search index "books": only in the cluster'), text);
});

test.serial('a replica keeps its link', async (t) => {
  const [redis, ours] = [await startSource(t), connect(t, port)];
  await redis.client.replicaof('127.0.0.1', port);
  await eventually('the index is sent', async () => /errorstat_ERR/.test(await redis.client.info('errorstats')), true);
  await ours.set('later', 1);
  await eventually('a later key is copied', () => redis.client.get('later'), '1');
  t.regex(await redis.client.info('replication'), /master_link_status:up/);
});
