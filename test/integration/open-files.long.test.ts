/** Tests a node that runs out of file descriptors. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import test from 'ava';
import { Redis } from 'ioredis';
import { localNodes } from '../../scripts/harness/processes/local-nodes.js';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { launchLine } from './launch.js';
import { logLines } from './log-lines.js';
import { LONG_TIMEOUTS, portPairs, READY_MS, temporaryDir } from './processes.js';

const FILE_LIMIT = 256;
const BATCH_SIZE = 500;
/** About the largest value stored in the journal. */
const VALUE = 'x'.repeat(1_900);
/** Makes RocksDB flush SST files early. */
const LITTLE_MEMORY = ['--maxmemory', '32mb'];
const BATCHES = 60;

/**
 * Writes new keys until some are rejected or all batches are done. Returns the acknowledged keys and the number of
 * rejections.
 */
async function fill(client: Redis, name: string): Promise<{ acknowledged: string[]; refused: number }> {
  const acknowledged: string[] = [];
  let refused = 0;
  for (let batch = 0; batch < BATCHES && refused === 0; batch++) {
    const keys = Array.from({ length: BATCH_SIZE }, (_, at) => `${name}:${batch}:${at}`);
    const replies = await Promise.allSettled(keys.map((key) => client.set(key, VALUE)));
    for (const [at, { status }] of replies.entries()) if (status === 'fulfilled') acknowledged.push(keys[at] ?? '');
    refused = replies.filter(({ status }) => status === 'rejected').length;
  }
  return { acknowledged, refused };
}

test.serial('with a low file limit, maxclients is lowered so that the store keeps enough descriptors', async (t) => {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const [{ port, peerPort } = { port: 0, peerPort: 0 }] = await portPairs(1);
  const options = ['--port', port, '--peer-port', peerPort, '--dir', dir, ...LITTLE_MEMORY].join(' ');
  const node = launchLine(t, `sh -c 'ulimit -n ${FILE_LIMIT}; exec ${process.execPath} ${NODE_PROGRAM} ${options}'`);
  await waitUntil('the node responds', READY_MS, async () => (await sendCommand(port, 'PING')) === 'PONG' || 'not yet');
  const client = new Redis(port, '127.0.0.1');
  t.teardown(() => client.disconnect());
  await client.ping();
  const idle = Array.from({ length: 2 * FILE_LIMIT }, () => connect(port, '127.0.0.1').on('error', () => undefined));
  t.teardown(() => idle.forEach((socket) => void socket.destroy()));
  const { refused } = await fill(client, 'key');
  t.is(refused, 0, node.printed());
  const [, maxclients] = (await client.config('GET', 'maxclients')) as string[];
  t.true(Number(maxclients) > 50 && Number(maxclients) < FILE_LIMIT, maxclients);
  t.regex(node.printed(), /maxclients is lowered/);
  await t.throwsAsync(client.config('SET', 'maxclients', FILE_LIMIT), {
    message: /not able to handle .* try with \d+/,
  });
  node.child.kill();
  t.is(await node.ended, 0);
});

test.serial('a store that ran out of file descriptors is reopened with all acknowledged writes', async (t) => {
  const dir = temporaryDir();
  const [node] = localNodes(dir, await portPairs(1), [...LONG_TIMEOUTS, ...LITTLE_MEMORY]);
  t.truthy(node);
  if (node === undefined) return;
  t.teardown(async () => {
    await node.kill();
    removeDir(dir);
  });
  const timesLogged = (text: string) => logLines(node.start.logPath).filter(({ msg }) => msg === text).length;
  void node.launch();
  await node.ready(0, READY_MS);
  const client = new Redis(node.port, '127.0.0.1');
  client.on('error', () => undefined);
  t.teardown(() => client.disconnect());
  await client.ping();

  const { pid = 0 } = node;
  const hardLimit = /^Max open files +\d+ +(\d+)/m.exec(readFileSync(`/proc/${pid}/limits`, 'latin1'))?.[1];
  const limitFiles = (count: number | string) =>
    execFileSync('/usr/bin/prlimit', ['--pid', `${pid}`, `--nofile=${count}:`]);
  const used = new Set(readdirSync(`/proc/${pid}/fd`).map(Number));
  let free = 0;
  while (used.has(free)) free++;
  // INFO must work with no free descriptor, although Linux reports RSS through a /proc file.
  limitFiles(free);
  t.regex(await client.info('memory'), /^used_memory_rss:[1-9]/m);
  const acknowledged: string[] = [];
  // The journal may hit the limit first, and recovers by itself. Raise the limit gradually until the store fails
  // instead.
  for (let round = 0; timesLogged('the store is rejecting writes') === 0; round++) {
    limitFiles(free + round);
    acknowledged.push(...(await fill(client, `${round}`)).acknowledged);
  }
  limitFiles(hardLimit ?? '');
  await waitUntil(
    'the data directory is reopened',
    READY_MS,
    () => timesLogged('data folder opened') === 2 || 'not yet',
  );
  await node.ready(0, READY_MS);
  for (let at = 0; at < acknowledged.length; at += BATCH_SIZE) {
    const batch = acknowledged.slice(at, at + BATCH_SIZE);
    t.deepEqual(await client.mget(batch), new Array(batch.length).fill(VALUE));
  }
  t.is(await client.set('after', 'it takes writes'), 'OK');
});
