/** A corrupt table block hides an unknown number of rows. No reply may treat them as absent. */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { CATCH_UP_MS, dirOf, READY_MS, runProgram, STOP_MS, TestCluster, waitUntilCaughtUp } from './processes.js';

const COUNT = 1_000;
/** The names share a long prefix, past which a scan must find the end of the block. */
const names = Array.from({ length: COUNT }, (_, at) => `${'prefix:'.repeat(8)}${COUNT + at}`);
/** Random values do not compress, so they appear verbatim in a table. */
const values = names.map(() => randomBytes(75).toString('base64'));
/** Goes to a value file, where damage affects only its own row. */
const LONG_VALUE = randomBytes(3_000).toString('base64');
const pairs = names.flatMap((name, at) => [name, values[at]]);

async function start(t: ExecutionContext, nodeCount: number, ...args: string[]): Promise<TestCluster> {
  const cluster = await TestCluster.start({ nodeCount, args: ['--partitions', '4', ...args] });
  t.teardown(() => cluster.close());
  return cluster;
}

async function stop(cluster: TestCluster, index: number): Promise<void> {
  await cluster.node(index).stop(STOP_MS, () => undefined);
}

/** A clean shutdown writes all rows to tables. */
async function restart(cluster: TestCluster, index: number, corruptValue?: string): Promise<NodeProcess> {
  await stop(cluster, index);
  if (corruptValue !== undefined) flipBit(cluster.node(index), corruptValue);
  await cluster.revive(index);
  return cluster.node(index);
}

function flipBit(node: NodeProcess, corruptValue: string): void {
  const dir = join(dirOf(node), 'store');
  for (const file of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    if (!/\.(sst|values)$/.test(file)) continue;
    const bytes = readFileSync(join(dir, file));
    // Compression may split a value, so look for any part of it.
    const at = Math.max(...[10, 40, 70].map((from) => bytes.indexOf(corruptValue.slice(from, from + 16))));
    // Write in place: a running node would find all values of a truncated file damaged.
    if (at >= 0) writeFileSync(join(dir, file), bytes.with(at, bytes[at] ^ 1), { flag: 'r+' });
  }
}

function untilInfo({ port }: NodeProcess, field: string): Promise<void> {
  return waitUntil(field, CATCH_UP_MS, async () => {
    const info = String(await sendCommand(port, 'INFO', 'all'));
    return info.includes(field) || info;
  });
}

function runTool({ port }: NodeProcess, ...args: string[]) {
  return runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, ...args, '-p', port]);
}

test.serial('a single node returns no old tombstone, and reports that its backup is incomplete', async (t) => {
  const cluster = await start(t, 1);
  await sendCommand(cluster.node(0).port, 'MSET', ...names.flatMap((name) => [name, 'old']));
  await sendCommand(cluster.node(0).port, 'DEL', ...names);
  await sendCommand((await restart(cluster, 0)).port, 'MSET', ...pairs);
  const node = await restart(cluster, 0, values[COUNT / 2]);
  await untilInfo(node, 'store_damaged_partitions:1');
  const listed = (await sendCommand(node.port, 'KEYS', '*')) as string[];
  t.true(listed.length > 0.9 * COUNT && listed.length < COUNT, `${listed.length} keys`);
  const client = new Redis(node.port, '127.0.0.1');
  t.teardown(() => client.disconnect());
  for (const [at, name] of names.entries()) {
    const reply = await client.get(name).catch(({ message }) => message.split(' ')[0]);
    t.true(reply === values[at] || reply === 'IOERR', `${name}: ${reply}`);
  }
  const file = join(cluster.dir, 'saved.rdb');
  const backup = await runTool(node, 'backup', file);
  t.is(backup.code, 1);
  t.regex(backup.errorOutput, /is damaged/);
  t.true(existsSync(file));
  t.true(
    await sendCommand(node.port, 'SAVE').then(
      () => false,
      ({ message }) => /is damaged/.test(message),
    ),
  );
  t.regex((await runTool(node, 'status')).output, /stored data is damaged/);
});

test.serial('a single node does not count the unreadable fields of a hash as absent', async (t) => {
  const cluster = await start(t, 1);
  await sendCommand(cluster.node(0).port, 'HSET', 'hash', ...pairs);
  const node = await restart(cluster, 0, values[COUNT / 2]);
  await untilInfo(node, 'store_damaged_partitions:1');
  const length = await sendCommand(node.port, 'HLEN', 'hash').catch(({ message }) => message.split(' ')[0]);
  t.true(length === COUNT || length === 'IOERR', `${length}`);
});

test.serial('a damaged leader leaves its keys to the others, and backups stay complete', async (t) => {
  const cluster = await start(t, 3);
  await sendCommand(cluster.node(0).port, 'HSET', 'hash', ...pairs);
  const slot = Number(await sendCommand(cluster.node(0).port, 'CLUSTER', 'KEYSLOT', 'hash'));
  const slots = (await sendCommand(cluster.node(0).port, 'CLUSTER', 'SLOTS')) as [number, number, [string, number]][];
  const leader = cluster.ports.indexOf(slots.find(([from, to]) => from <= slot && slot <= to)?.[2][1] ?? 0);
  await waitUntil(
    'the replicas agree',
    CATCH_UP_MS,
    async () => (await runTool(cluster.node(0), 'status')).code === 0 || 'no',
  );
  const node = await restart(cluster, leader, values[COUNT / 2]);
  await untilInfo(node, 'store_damaged_partitions:1');
  await untilInfo(node, 'readiness:ready');
  for (const port of cluster.ports) {
    t.is(await sendCommand(port, 'HSET', 'hash', names[0], values[0]), 0);
    t.deepEqual(((await sendCommand(port, 'HVALS', 'hash')) as string[]).sort(), values.toSorted());
  }
  const backup = await runTool(node, 'backup', join(cluster.dir, 'saved.rdb'));
  t.is(backup.code, 0, backup.errorOutput);
});

for (const words of [['SET', 'key', LONG_VALUE], ['FLUSHALL']]) {
  test.serial(`${words[0]} clears the damage of a value`, async (t) => {
    const cluster = await start(t, 1);
    await sendCommand(cluster.node(0).port, 'SET', 'key', LONG_VALUE);
    const node = await restart(cluster, 0, LONG_VALUE);
    await untilInfo(node, 'store_damaged_partitions:1');
    t.is(await sendCommand(node.port, ...words), 'OK');
    await untilInfo(node, 'store_damaged_partitions:0');
    t.is((await runTool(node, 'status')).code, 0);
  });
}

test.serial('two nodes list all keys although one has a corrupt block', async (t) => {
  const cluster = await start(t, 2);
  await sendCommand(cluster.node(0).port, 'MSET', ...pairs);
  await untilInfo(await restart(cluster, 0, values[COUNT / 2]), 'store_damaged_partitions:1');
  await untilInfo(cluster.node(0), 'readiness:ready');
  // A read needs both replicas, so the scan fails until anti-entropy has replaced the unreadable keys.
  const count = async (port: number) => ((await sendCommand(port, 'KEYS', '*')) as string[]).length;
  await waitUntil('the keys are repaired', CATCH_UP_MS, async () => (await count(cluster.ports[0])) > 0 || 'no keys');
  for (const port of cluster.ports) t.is(await count(port), COUNT);
});

test.serial('with N = 1, a damaged key fails through every node, and its node cannot leave', async (t) => {
  const cluster = await start(t, 2, '--n', '1', '--r', '1', '--w', '1');
  await sendCommand(cluster.node(0).port, 'SET', 'key', LONG_VALUE);
  for (const index of [0, 1]) await untilInfo(await restart(cluster, index, LONG_VALUE), 'readiness:ready');
  for (const port of cluster.ports)
    await t.throwsAsync(sendCommand(port, 'GET', 'key'), { message: /IOERR|CLUSTERDOWN/ });
  const infos = await Promise.all(cluster.ports.map((port) => sendCommand(port, 'INFO', 'health')));
  const damaged = infos.findIndex((info) => String(info).includes('partitions_damaged_without_copy:1'));
  await t.throwsAsync(sendCommand(cluster.ports[damaged], 'DYNAMO', 'LEAVE'), { message: /only copy/ });
  const target = await start(t, 1);
  await sendCommand(target.ports[0], 'SET', 'kept', 'value');
  const url = `redis://127.0.0.1:${target.ports[0]}`;
  for (const node of cluster.nodes) {
    const follow = await runTool(node, 'follow', '--to', url, '--replace');
    t.is(follow.code, 1);
    t.regex(follow.errorOutput, /only copy of some partitions is damaged/);
  }
  t.is(await sendCommand(target.ports[0], 'GET', 'kept'), 'value');
  t.is(await sendCommand(cluster.ports[damaged], 'SET', 'key', 'new'), 'OK');
  for (const port of cluster.ports) t.is(await sendCommand(port, 'GET', 'key'), 'new');
});

for (const words of [
  ['SET', 'key', LONG_VALUE],
  ['HSET', 'key', ...pairs, 'field', LONG_VALUE],
]) {
  test.serial(`a join waits for an only copy that is damaged after ${words[0]}, also across a restart`, async (t) => {
    const cluster = await start(t, 1, '--transfer-settle-ms', '1000');
    await sendCommand(cluster.ports[0], 'MSET', ...pairs);
    await sendCommand(cluster.ports[0], ...words);
    await untilInfo(await restart(cluster, 0, LONG_VALUE), 'store_damaged_partitions:1');
    const joined = await cluster.join();
    const counter = async (name: string) =>
      Number(
        new RegExp(`^transfer_${name}:(\\d+)`, 'm').exec(String(await sendCommand(joined.port, 'INFO', 'all')))?.[1],
      );
    const untilCounted = (name: string, count: number) =>
      waitUntil(name, CATCH_UP_MS, async () => (await counter(name)) >= count || `fewer than ${count}`);
    await untilCounted('partitions_received', 3);
    await restart(cluster, 0);
    await untilCounted('pulls_broken_off', (await counter('pulls_broken_off')) + 1);
    t.is(await counter('partitions_received'), 3);
    await sendCommand(cluster.ports[0], 'SET', 'key', 'new');
    await untilCounted('partitions_received', 4);
    t.deepEqual(await sendCommand(joined.port, 'MGET', 'key', ...names), ['new', ...values]);
  });
}

test.serial('a join copies a value that is damaged on disk but intact in the cache', async (t) => {
  const cluster = await start(t, 1, '--r', '1', '--w', '1', '--transfer-settle-ms', '1000');
  await sendCommand(cluster.ports[0], 'SET', 'key', LONG_VALUE);
  const source = await restart(cluster, 0);
  await untilInfo(source, '\nwarm:1');
  flipBit(source, LONG_VALUE);
  await untilInfo(await cluster.join(), 'transfer_partitions_received:4');
  t.regex(readFileSync(source.start.logPath, 'utf8'), /a stored partition is damaged/);
  await stop(cluster, 0);
  t.is(await sendCommand(cluster.ports[1], 'GET', 'key'), LONG_VALUE);
});

test.serial('a node leaves although a value that others hold was damaged while it ran', async (t) => {
  const flags = ['--maxmemory', '8mb', '--transfer-settle-ms', '1000', '--keyspace', 'one: n=1 r=1 w=1'];
  const cluster = await start(t, 3, ...flags);
  const { port } = cluster.node(0);
  // Each partition gets a damaged value, so that one of them is also this node's for N = 1.
  const damaged = Array.from({ length: 20 }, () => randomBytes(3_000).toString('base64'));
  await sendCommand(port, 'MSET', ...damaged.flatMap((value, at) => [`damaged:${at}`, value]));
  for (let batch = 0; batch < 70; batch++)
    await sendCommand(port, 'MSET', ...names.slice(0, 100).flatMap((name) => [`${batch}${name}`, LONG_VALUE]));
  await waitUntilCaughtUp(cluster.ports);
  const leaving = await restart(cluster, 2);
  await untilInfo(leaving, 'readiness:ready');
  await untilInfo(leaving, '\nwarm:1');
  for (const value of damaged) flipBit(leaving, value);
  t.is((await cluster.leave(leaving)).code, 0);
  t.regex(readFileSync(leaving.start.logPath, 'utf8'), /a stored partition is damaged/);
  t.deepEqual(await sendCommand(port, 'MGET', ...damaged.map((_, at) => `damaged:${at}`)), damaged);
});

test.serial('a voter whose strict key is damaged forms no majority with one that missed the write', async (t) => {
  const cluster = await start(t, 3, '--strict', 'yes');
  const { port } = cluster.node(0);
  const untilReply = (expected: string, ...words: string[]) =>
    waitUntil(words[0], CATCH_UP_MS, async () => (await sendCommand(port, ...words)) === expected || 'another reply');
  await untilReply('OK', 'SET', 'key', 'old');
  await waitUntilCaughtUp(cluster.ports);
  await stop(cluster, 1);
  await untilReply('OK', 'SET', 'key', LONG_VALUE);
  await stop(cluster, 2);
  await stop(cluster, 0);
  const node = cluster.node(0);
  flipBit(node, LONG_VALUE);
  for (const index of [0, 1]) void cluster.node(index).launch();
  await node.ready(1, READY_MS);
  await waitUntil('the old value replaces the damaged one', CATCH_UP_MS, () => {
    return readFileSync(node.start.logPath, 'utf8').includes('damaged strict key') || node.logTail();
  });
  await t.throwsAsync(sendCommand(port, 'GET', 'key'));
  await cluster.revive(2);
  await untilReply(LONG_VALUE, 'GET', 'key');
});
