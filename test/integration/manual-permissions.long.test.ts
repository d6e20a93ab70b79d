/** The ACL permissions that the manual lists for each tool are sufficient. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { connect, FollowRun, startSource, untilInfo } from './migration/follow-fixtures.js';
import { READY_MS, runProgram, TestCluster } from './processes.js';

const LOGIN = ['--user', 'tool', '--pass', 'secret'];

let cluster: TestCluster;
let port: number;

test.before(async () => {
  cluster = await TestCluster.start({ nodeCount: 1 });
  port = cluster.node(0).port;
});
test.after.always(() => cluster.close());

/** Gives the user `tool` exactly the rules that `pattern` matches on a page of the manual. */
async function grant(admin: Redis, page: string, pattern: RegExp): Promise<void> {
  const matches = readFileSync(`server/docs/${page}`, 'utf8').match(pattern) ?? [];
  const rules = matches.join(' ').replaceAll(/[`']/g, '').split(' ');
  await admin.call('ACL', 'SETUSER', 'tool', 'reset', 'on', '>secret', ...rules);
  await admin.call('ACL', 'LOG', 'RESET');
}

test.serial('follow copies a source with the documented permissions', async (t) => {
  const source = await startSource(t);
  await grant(source.client, 'move-from-redis.md', /^~\* .*/m);
  await source.client.rpush('list', 2, 1);
  const run = new FollowRun(t, `redis://tool:secret@127.0.0.1:${source.port}`, port);
  await run.until(/nothing behind/);
  // The results of these commands are fetched from the source instead of being replayed.
  await source.client.sort('list', 'STORE', 'sorted');
  await source.client.call('FUNCTION', 'LOAD', "#!lua name=lib\nredis.register_function('f', function() end)");
  t.is(await run.end(), 0, run.output);
  t.deepEqual(await connect(t, port).lrange('sorted', 0, -1), ['1', '2']);
  t.deepEqual(await source.client.call('ACL', 'LOG'), []);
});

test.serial('status runs with the documented permissions', async (t) => {
  const admin = connect(t, port);
  await grant(admin, 'status-json.md', /`\+[^`]+`/g);
  const result = await runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, 'status', '-p', port, ...LOGIN]);
  t.is(result.code, 0, result.output + result.errorOutput);
  t.deepEqual(await admin.call('ACL', 'LOG'), []);
});

test.serial('redis-cli --rdb exports keys with the documented permissions', async (t) => {
  const admin = connect(t, port);
  await grant(admin, 'import-export.md', /`\+sync [^`]+`/);
  await admin.set('exported', 'value');
  const file = join(cluster.dir, 'dump.rdb');
  const result = await runProgram('redis-cli', ['-p', port, ...LOGIN, '--rdb', file]);
  t.is(result.code, 0, result.errorOutput);
  t.true(readFileSync(file).includes('exported'));
});

test.serial('a Redis replicates a node with the documented permissions', async (t) => {
  const admin = connect(t, port);
  await grant(admin, 'move-to-redis.md', /`\+psync [^`]+`/);
  const { client: replica } = await startSource(t, ['--masteruser', 'tool', '--masterauth', 'secret']);
  await replica.replicaof('127.0.0.1', port);
  await untilInfo(replica, /master_link_status:up/);
  await admin.set('streamed', 'value');
  await waitUntil('the key is replicated', READY_MS, async () => (await replica.exists('streamed')) === 1 || 'missing');
  t.deepEqual(await admin.call('ACL', 'LOG'), []);
});

test.serial('the documented console user may run the commands of every view, but not write', async (t) => {
  await grant(connect(t, port), 'console.md', /'%R~.*/);
  const viewer = connect(t, port);
  await viewer.ping();
  await viewer.auth('tool', 'secret');
  for (const report of ['STATUS', 'HISTORY', 'SLOWLOG', 'HOTKEYS', 'BIGKEYS', 'QUEUES']) {
    await t.notThrowsAsync(viewer.call('DYNAMO', report), report);
  }
  await t.notThrowsAsync(Promise.all([viewer.select(1), viewer.scan(0), viewer.call('GET', 'key', 'CONTEXT')]));
  await t.notThrowsAsync(viewer.call('DYNAMO', 'VERSIONS', 'key'));
  await t.throwsAsync(viewer.set('key', 'value'), { message: /^NOPERM/ });
});
