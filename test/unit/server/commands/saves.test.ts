/** Tests `SAVE`, `BGSAVE` and their dump file. */
import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { NodeTimers } from '../../../../cluster/ports/node-timers.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { readInfo } from '../../../../server/client/info-text.js';
import { FileParser } from '../../../../server/datatypes/rdb/file-parser.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { LiveServer, type RawClient } from './live-server.js';

const DEADLINE_MS = 60_000;
const MIB = 1024 * 1024;
const OK = '+OK\r\n';
const SLOW_SET = "for i = 1, 2e7 do end return redis.call('SET', KEYS[1], 'v')";

async function start(t: ExecutionContext, given: Record<string, unknown> = {}) {
  const live = await LiveServer.start(given);
  t.teardown(() => live.stop());
  const { dir } = live.server.config;
  mkdirSync(dir, { recursive: true });
  return { live, dir, client: await live.connect() };
}

/** Parses the whole file, which also verifies its checksum. */
function keysIn(dir: string, name = 'dump.rdb'): string[] {
  const parser = new FileParser();
  const entries = [...parser.push(readFileSync(join(dir, name))), ...parser.flush()];
  parser.end();
  return entries.flatMap((entry) => (entry.kind === 'key' ? [`${entry.db}/${entry.name}`] : [])).sort();
}

async function field(client: RawClient, name: string): Promise<string | undefined> {
  return readInfo(await client.ask('INFO')).get(name);
}

function untilSaved(client: RawClient): Promise<void> {
  return waitUntil(
    'the save has ended',
    DEADLINE_MS,
    async () => (await field(client, 'rdb_bgsave_in_progress')) === '0' || 'no',
  );
}

/** Holds saves at their first check of the free space, until the returned function is called. */
function holdSaves({ server }: LiveServer): { reached: Promise<void>; release: () => void } {
  let release = (): void => undefined;
  const released = new Promise<number>((resolve) => {
    release = () => resolve(Number.POSITIVE_INFINITY);
  });
  const reached = new Promise<void>((resolve) => {
    server.node.replica.health.spareBytes = () => {
      resolve();
      return released;
    };
  });
  return { reached, release };
}

test('a dump has the keys of all nodes, whatever the permissions and the names of the commands', async (t) => {
  const foreign = { 'rename-command': 'scan hidden dump ', dbfilename: 'all.rdb' };
  const cluster = await LiveServer.startCluster(4, { foreign });
  t.teardown(async () => {
    for (const live of cluster) await live.stop();
  });
  const [client, other] = [await cluster[0].connect(), await cluster[1].connect()];
  const names = Array.from({ length: 40 }, (_, at) => `k${at}`);
  await other.ask(`MSET ${names.join(' v ')} v\r\nSELECT 3\r\nARSET array 0 v\r\nSETRANGE long 900000 v`);
  t.not(await field(client, 'rdb_changes_since_last_save'), '0');
  await client.ask('ACL SETUSER saver on >p +save +echo +info\r\nAUTH saver p');
  await other.ask('ACL SETUSER default resetkeys');
  t.is(await client.ask('SAVE'), OK);
  t.deepEqual(keysIn(cluster[0].server.config.dir, 'all.rdb'), [
    ...names.map((name) => `0/${name}`).sort(),
    '3/array',
    '3/long',
  ]);
  t.is(await field(client, 'keyspace_hits'), '0');
});

test('BGSAVE includes earlier writes of its pipeline and its transaction, and outlives its client', async (t) => {
  const { live, client, dir } = await start(t);
  await (await live.connect()).askLast('RPUSH a 1\r\nBGSAVE\r\nQUIT');
  await untilSaved(client);
  t.deepEqual(keysIn(dir), ['0/a']);
  t.regex(await client.ask('MULTI\r\nBGSAVE\r\nSET b 1\r\nEXEC'), /\*2\r\n\+Background saving scheduled\r\n\+OK/);
  await untilSaved(client);
  t.deepEqual(keysIn(dir), ['0/a', '0/b']);
  t.is(await field(client, 'rdb_saves'), '2');
  t.deepEqual(readdirSync(dir), ['dump.rdb']);
});

test('a background save excludes others, counts later writes as unsaved, and can be cancelled', async (t) => {
  const { live, client, dir } = await start(t);
  await client.ask(`${'INCR n\r\n'.repeat(20)}LPUSH n wrong\r\nGET n\r\nCONFIG RESETSTAT`);
  t.is(await field(client, 'rdb_changes_since_last_save'), '20');
  const first = holdSaves(live);
  t.is(await client.ask('BGSAVE SCHEDULE'), '+Background saving started\r\n');
  for (const line of ['SAVE', 'BGSAVE', 'BGSAVE SCHEDULE']) t.regex(await client.ask(line), /already in progress/);
  await client.ask('INCR n');
  first.release();
  await untilSaved(client);
  t.is(await field(client, 'rdb_changes_since_last_save'), '1');

  const second = holdSaves(live);
  await client.ask('SET more v\r\nBGSAVE');
  await second.reached;
  t.is(await client.ask('BGSAVE CANCEL'), '+Background saving cancelled\r\n');
  second.release();
  await untilSaved(client);
  t.deepEqual([readdirSync(dir), keysIn(dir)], [['dump.rdb'], ['0/n']]);
  t.is(await field(client, 'rdb_last_bgsave_status'), 'ok');
  t.is(await client.ask('SAVE'), OK);
  t.is(await field(client, 'rdb_changes_since_last_save'), '0');
});

test('a save that fails leaves the previous dump, and the node serves on', async (t) => {
  const { live, client, dir } = await start(t);
  const { health } = live.server.node.replica;
  await client.ask('SET old v\r\nSAVE');
  for (let at = 0; at < 12; at++) await client.ask(`SETRANGE k${at} ${MIB / 2} v`);
  health.spareBytes = () => Promise.resolve(6 * MIB);
  t.regex(await client.ask('SAVE'), /^-ERR .* too little free space/);
  t.is(await client.ask('SHUTDOWN SAVE'), '-ERR Errors trying to SHUTDOWN. Check logs.\r\n');

  const held = holdSaves(live);
  await client.ask('BGSAVE');
  await held.reached;
  await client.ask('SWAPDB 0 1');
  held.release();
  await untilSaved(client);
  t.is(await field(client, 'rdb_last_bgsave_status'), 'err');
  t.is(await field(client, 'rdb_saves_consecutive_failures'), '3');
  t.deepEqual([readdirSync(dir), keysIn(dir), live.shutdownRequests], [['dump.rdb'], ['0/old'], 0]);

  client.socket.write('SHUTDOWN SAVE\r\n');
  await waitUntil('the node stops', DEADLINE_MS, () => live.shutdownRequests === 1 || 'no');
  t.is(keysIn(dir).length, 13);
});

test('a save fails until the cluster has a complete copy of the server that it replicates', async (t) => {
  const { live, client } = await start(t);
  const { following, clock } = live.server;
  const source = { host: '127.0.0.1', port: live.port };
  const at = { id: 'a', offset: 7, db: 0 };
  await following.begin({ ...source, merges: false });
  for (const [link, reply] of [
    [{ state: 'copying' }, /not copied all keys/],
    [{ state: 'connecting' }, /not copied all keys/],
    [{ state: 'following', at }, /OK/],
    [{ state: 'connecting', at }, /OK/],
  ] as const) {
    await following.saveProgress({ atMs: clock.nowMs(), links: [{ ...source, ...link }] });
    t.regex(await client.ask('SAVE'), reply, JSON.stringify(link));
  }
});

test('SHUTDOWN SAVE acknowledges no write that its dump lacks', async (t) => {
  const { live, client } = await start(t, { storage: 'memory' });
  const [writer, reader] = [await live.connect(), await live.connect()];
  const held = holdSaves(live);
  await reader.ask('CLIENT PAUSE 600000 WRITE');
  const refused = client.ask('SHUTDOWN SAVE');
  await held.reached;
  await reader.ask('CLIENT UNPAUSE');
  let isAcknowledged = false;
  const written = writer.ask('SET late v').finally(() => {
    isAcknowledged = true;
  });
  await waitUntil('the write arrives', DEADLINE_MS, () => isAcknowledged || live.server.pause.heldCount > 0 || 'no');
  t.is(await reader.ask('EXISTS late'), ':0\r\n');
  void live.server.saves.cancel();
  held.release();
  t.regex(await refused, /Errors trying to SHUTDOWN/);
  t.is(await written, OK);
});

for (const [kind, write] of Object.entries({
  script: `EVAL "${SLOW_SET}" 1 late`,
  transaction: `MULTI\r\nEVAL "${SLOW_SET}" 1 late\r\nEXEC`,
})) {
  test.serial(`SHUTDOWN SAVE waits for a running ${kind}, but not for a blocked client`, async (t) => {
    const { live, client, dir } = await start(t, { storage: 'memory' });
    const [writer, blocked] = [await live.connect(), await live.connect()];
    const { clients } = live.server;
    const untilBusy = (name: string) =>
      waitUntil(name, DEADLINE_MS, () => [...clients].some(({ lastCommand }) => lastCommand === name) || 'no');
    blocked.socket.write('BLPOP queue 0\r\n');
    await untilBusy('blpop');
    writer.socket.write(`${write}\r\n`);
    await untilBusy(kind === 'script' ? 'eval' : 'exec');
    client.socket.write('SHUTDOWN SAVE\r\n');
    await waitUntil('the node stops', DEADLINE_MS, () => live.shutdownRequests === 1 || 'no');
    t.deepEqual(keysIn(dir), ['0/late']);
  });
}

test('two SHUTDOWN SAVEs share one dump, so that the stop cannot fail the second', async (t) => {
  const { live, client } = await start(t, { storage: 'memory' });
  const { clients, saves } = live.server;
  const held = holdSaves(live);
  for (const each of [client, await live.connect()]) each.socket.write('SHUTDOWN SAVE\r\n');
  const waiting = () => [...clients].filter(({ lastCommand }) => lastCommand === 'shutdown').length;
  await waitUntil('both arrive', DEADLINE_MS, () => waiting() === 2 || 'no');
  held.release();
  await waitUntil('both succeed', DEADLINE_MS, () => live.shutdownRequests === 2 || 'no');
  t.is(saves.count, 1);
});

test('SHUTDOWN SAVE holds a transaction whose function has begun to write since it was queued', async (t) => {
  const { live, client } = await start(t, { storage: 'memory' });
  const load = (flags: string) =>
    client.ask(
      `FUNCTION LOAD REPLACE "#!lua name=l\\nredis.register_function{function_name='f', flags={${flags}}, ` +
        `callback=function(keys) return redis.call('SET', keys[1], 'v') end}"`,
    );
  const writer = await live.connect();
  await load("'no-writes'");
  writer.socket.write('MULTI\r\nFCALL f 1 late\r\n');
  const isQueued = () => [...live.server.clients].some(({ transaction }) => transaction?.requests.length === 1);
  await waitUntil('the call is queued', DEADLINE_MS, () => isQueued() || 'no');
  await load('');
  const held = holdSaves(live);
  const refused = client.ask('SHUTDOWN SAVE');
  await held.reached;
  let isAcknowledged = false;
  const written = writer.ask('EXEC').finally(() => {
    isAcknowledged = true;
  });
  await waitUntil('EXEC arrives', DEADLINE_MS, () => isAcknowledged || live.server.pause.heldCount > 0 || 'no');
  t.false(isAcknowledged);
  void live.server.saves.cancel();
  held.release();
  await refused;
  t.is(await written, `${OK}+QUEUED\r\n*1\r\n${OK}`);
});

test('a monitor, which no pause holds, cannot write with a script or a transaction', async (t) => {
  const { live, client } = await start(t, { storage: 'memory' });
  const monitor = await live.connect();
  await monitor.ask('MONITOR');
  t.regex(await monitor.ask(`EVAL "return redis.call('SET', KEYS[1], 'v')" 1 k`), /-ERR Replica can't interact/);
  t.regex(await monitor.ask('MULTI\r\nSET k v\r\nEXEC'), /-EXECABORT/);
  t.is(await client.ask('EXISTS k'), ':0\r\n');
});

test('SHUTDOWN SAVE fails, and writes resume, if an earlier request does not end', async (t) => {
  const { live, client } = await start(t, { storage: 'memory' });
  const id = Number((await (await live.connect()).ask('CLIENT ID')).slice(1));
  const stuck = live.server.clients.byId(id)?.replies.open();
  t.regex(await client.ask('SHUTDOWN SAVE'), /Errors trying to SHUTDOWN/);
  t.deepEqual([await client.ask('SET k v'), live.shutdownRequests], [OK, 0]);
  stuck?.send(Buffer.from(OK));
});

test('the end of a CLIENT PAUSE releases reads, but no write that follows SHUTDOWN SAVE', async (t) => {
  const { live, client } = await start(t, { storage: 'memory' });
  const [writer, reader] = [await live.connect(), await live.connect()];
  const { pause, saves } = live.server;
  const untilHeld = (count: number) => waitUntil('it is held', DEADLINE_MS, () => pause.heldCount === count || 'no');
  const held = holdSaves(live);
  pause.begin(DEADLINE_MS, false);
  const refused = client.ask('SHUTDOWN SAVE');
  await untilHeld(1);
  const written = writer.ask('SET late v');
  await untilHeld(2);
  pause.end();
  await held.reached;
  pause.begin(DEADLINE_MS, false);
  const heldBefore = pause.heldCount;
  const read = reader.ask('EXISTS late');
  await untilHeld(heldBefore + 1);
  pause.end();
  const heldAfter = pause.heldCount;
  void saves.cancel();
  held.release();
  t.deepEqual([heldBefore, heldAfter, await read], [1, 1, ':0\r\n']);
  t.regex(await refused, /Errors trying to SHUTDOWN/);
  t.is(await written, OK);
});

test.serial('a save advances although other work follows it in every tick', async (t) => {
  const { dir, client } = await start(t);
  await client.ask('MSET a 1 b 2 c 3');
  const timers = new NodeTimers();
  const pause = new Int32Array(new SharedArrayBuffer(4));
  let ticksLeft = 15_000;
  // Stands for the commits and replies of many clients.
  const work = (): void => void Atomics.wait(pause, 0, 0, 2);
  const everyTick = (): void => {
    timers.endOfTick(work, true);
    if (--ticksLeft > 0) timers.endOfTick(everyTick);
  };
  everyTick();
  t.is(await client.ask('SAVE'), OK);
  t.true(ticksLeft > 0, 'the save has ended before the other work');
  ticksLeft = 0;
  t.deepEqual(keysIn(dir), ['0/a', '0/b', '0/c']);
});

test('a save holds few long values at a time, even after many short ones', async (t) => {
  const { live, client, dir } = await start(t);
  await client.ask(`MSET ${Array.from({ length: 100 }, (_, at) => `short${at} v`).join(' ')}\r\nSELECT 1`);
  for (let at = 0; at < 40; at++) await client.ask(`SETRANGE long${at} ${MIB / 4} v`);
  const { commands, node } = live.server;
  const resolve = commands.resolveOriginal.bind(commands);
  let [reads, readsAtLastWrite] = [0, 0];
  const batches: number[] = [];
  commands.resolveOriginal = (args) => {
    if (String(args[1]).startsWith('long')) reads++;
    return resolve(args);
  };
  node.replica.health.spareBytes = () => {
    batches.push(reads - readsAtLastWrite);
    readsAtLastWrite = reads;
    return Promise.resolve(Number.POSITIVE_INFINITY);
  };
  t.is(await client.ask('SAVE'), OK);
  t.is(keysIn(dir).length, 140);
  t.true(Math.max(...batches) <= 32, `${batches}`);
  t.true((await client.ask('DUMP long0 VERSION 10 CURSOR 0')).includes(`v\n${'\0'.repeat(9)}\r\n`), 'no checksum');
});

test('a node counts the unsaved writes that involve only other nodes', async (t) => {
  const cluster = await LiveServer.startCluster(4);
  t.teardown(async () => {
    for (const live of cluster) await live.stop();
  });
  const [client, other] = [await cluster[0].connect(), await cluster[1].connect()];
  const unsaved = () => field(client, 'rdb_changes_since_last_save');
  const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
  t.is(await client.ask('SAVE'), OK);
  for (const key of keys) await other.ask(`SET ${key} v\r\nWAIT 2 0`);
  await waitUntil('all writes count', DEADLINE_MS, async () => (await unsaved()) === '40' || 'no');
  t.is(await client.ask('SAVE'), OK);
  t.is(await unsaved(), '0');
});

test('a single node counts no command that changes nothing, but counts a restart', async (t) => {
  const store = new MemoryStore(new NodeTimers());
  const first = await LiveServer.start({}, undefined, store);
  const client = await first.connect();
  const fields = Array.from({ length: 3000 }, (_, at) => `f${at} v`).join(' ');
  await client.ask(`SET k v\r\nHSET large ${fields}\r\nSAVE\r\nDEL none\r\nSETNX k w\r\nRPOP none`);
  t.is(await field(client, 'rdb_changes_since_last_save'), '0');
  for (const line of ['HDEL large f1', 'HEXPIRE large 99 FIELDS 1 f2', 'EXPIRE k 99', 'PERSIST k', 'FUNCTION FLUSH']) {
    await client.ask(`SAVE\r\n${line}`);
    t.not(await field(client, 'rdb_changes_since_last_save'), '0', line);
  }
  await first.stop();
  const second = await LiveServer.start({}, undefined, store);
  t.teardown(() => second.stop());
  t.is(await field(await second.connect(), 'rdb_changes_since_last_save'), '1');
});

test('a dump of other data is kept, and never in place of an earlier one', async (t) => {
  const { client, dir } = await start(t, { storage: 'memory' });
  writeFileSync(join(dir, 'dump.rdb'), 'of Redis');
  writeFileSync(join(dir, 'dump.rdb.kept-1'), 'earlier');
  t.is(await client.ask('SET k v\r\nSAVE\r\nSAVE'), OK.repeat(3));
  // A memory node that has restarted has the same id, but none of the data.
  const restarted = await start(t, { storage: 'memory', dir });
  t.is(await restarted.client.ask('SAVE'), OK);
  const kept = [1, 2].map((number) => readFileSync(join(dir, `dump.rdb.kept-${number}`), 'latin1'));
  t.deepEqual(kept, ['earlier', 'of Redis']);
  t.deepEqual([keysIn(dir, 'dump.rdb.kept-3'), keysIn(dir), readdirSync(dir).length], [['0/k'], [], 4]);
});

test('a save removes abandoned temporary files, but not those of another memory node', async (t) => {
  const { client, dir } = await start(t, { storage: 'memory' });
  const [old, recent] = ['0', '1'].map((digit) => `temp-${digit.repeat(16)}.unfinished`);
  for (const name of [old, recent]) writeFileSync(join(dir, name), '');
  utimesSync(join(dir, old), 0, 0);
  t.is(await client.ask('SAVE'), OK);
  t.deepEqual(readdirSync(dir).sort(), ['dump.rdb', recent]);
});

test("a dump never leaves dir, or replaces the node's own files", async (t) => {
  for (const dbfilename of ['../dump.rdb', '', 'store', 'node.log']) {
    const { client, dir } = await start(t, { logfile: 'node.log', foreign: { dbfilename } });
    mkdirSync(join(dir, 'store'));
    t.regex(await client.ask('SAVE'), /^-ERR .*(?:dbfilename|not a regular file)/, dbfilename);
    for (const name of ['dir', 'dbfilename']) t.regex(await client.ask(`CONFIG SET ${name} x`), /immutable/);
    t.deepEqual(readdirSync(dir), ['store']);
  }
});
