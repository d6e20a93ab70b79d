/** A process that runs out of files to open. */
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
import { launchLine } from './launched.js';
import { logLines } from './log-lines.js';
import { PATIENT, portPairs, READY_MS, temporaryFolder } from './processes.js';

const FEW = 256;
const AT_ONCE = 500;
/** The longest that are journaled. */
const VALUE = 'x'.repeat(1_900);
/** Makes RocksDB write tables soon. */
const LITTLE_MEMORY = ['--maxmemory', '32mb'];
const BATCHES = 60;

/** Writes new keys until the store refuses some, or all batches are written. Gives the keys that were acknowledged. */
async function fill(client: Redis, name: string): Promise<{ taken: string[]; refused: number }> {
  const taken: string[] = [];
  let refused = 0;
  for (let batch = 0; batch < BATCHES && refused === 0; batch++) {
    const keys = Array.from({ length: AT_ONCE }, (_, at) => `${name}:${batch}:${at}`);
    const answers = await Promise.allSettled(keys.map((key) => client.set(key, VALUE)));
    for (const [at, { status }] of answers.entries()) if (status === 'fulfilled') taken.push(keys[at] ?? '');
    refused = answers.filter(({ status }) => status === 'rejected').length;
  }
  return { taken, refused };
}

test.serial('where few files may be open, idle clients leave enough of them for the store', async (t) => {
  const folder = temporaryFolder();
  t.teardown(() => removeDir(folder));
  const [{ port, peerPort } = { port: 0, peerPort: 0 }] = await portPairs(1);
  const options = ['--port', port, '--peer-port', peerPort, '--dir', folder, ...LITTLE_MEMORY].join(' ');
  const node = launchLine(t, `sh -c 'ulimit -n ${FEW}; exec ${process.execPath} ${NODE_PROGRAM} ${options}'`);
  await waitUntil('it answers', READY_MS, async () => (await sendCommand(port, 'PING')) === 'PONG' || 'not yet');
  const client = new Redis(port, '127.0.0.1');
  t.teardown(() => client.disconnect());
  await client.ping();
  const idle = Array.from({ length: 2 * FEW }, () => connect(port, '127.0.0.1').on('error', () => undefined));
  t.teardown(() => idle.forEach((socket) => void socket.destroy()));
  const { refused } = await fill(client, 'key');
  t.is(refused, 0, node.printed());
  const [, maxclients] = (await client.config('GET', 'maxclients')) as string[];
  t.true(Number(maxclients) > 50 && Number(maxclients) < FEW, maxclients);
  t.regex(node.printed(), /maxclients is lowered/);
  await t.throwsAsync(client.config('SET', 'maxclients', FEW), { message: /not able to handle .* try with \d+/ });
  node.child.kill();
  t.is(await node.ended, 0);
});

test.serial('a store that could not open a file is opened again, with all that was acknowledged', async (t) => {
  const folder = temporaryFolder();
  const [node] = localNodes(folder, await portPairs(1), [...PATIENT, ...LITTLE_MEMORY]);
  t.truthy(node);
  if (node === undefined) return;
  t.teardown(async () => {
    await node.kill();
    removeDir(folder);
  });
  const hasSaid = (text: string) => logLines(node.start.logPath).filter(({ msg }) => msg === text).length;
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
  // Linux tells the memory of a process in a file.
  limitFiles(free);
  t.regex(await client.info('memory'), /^used_memory_rss:[1-9]/m);
  const taken: string[] = [];
  // The journal may lack a file first. It goes on by itself once there is one.
  for (let round = 0; hasSaid('the store takes no writes') === 0; round++) {
    limitFiles(free + round);
    taken.push(...(await fill(client, `${round}`)).taken);
  }
  const ended = node.ended();
  limitFiles(hardLimit ?? '');
  // Older versions of Node.js can't begin anew in the same process.
  if (!('execve' in process)) {
    t.deepEqual(await ended, { code: 1, signal: null });
    void node.launch();
  }
  await waitUntil('the folder is opened again', READY_MS, () => hasSaid('data folder opened') === 2 || 'not yet');
  await node.ready(0, READY_MS);
  for (let at = 0; at < taken.length; at += AT_ONCE) {
    const some = taken.slice(at, at + AT_ONCE);
    t.deepEqual(await client.mget(some), new Array(some.length).fill(VALUE));
  }
  t.is(await client.set('after', 'it takes writes'), 'OK');
});
