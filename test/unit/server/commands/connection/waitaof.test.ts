import test from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import { LiveServer } from '../live-server.js';

const SIZES = { smallElementsMax: 4 };
const LARGE_HSET = 'HSET h a 1 b 2 c 3 d 4 e 5 f 6';

test('writes confirmed by WAITAOF survive a power loss, even with buffered durability', async (t) => {
  const disk: MemoryDisk = { rows: new Map(), unsynced: [], synced: new Map() };
  const given = { objectFlushMs: 60_000, durability: 'buffer' };
  const first = await LiveServer.start(given, undefined, new MemoryStore(new NodeTimers(), { disk }), SIZES);
  t.teardown(() => first.stop());
  const client = await first.connect();
  t.is(await client.ask(`SET k v\r\n${LARGE_HSET}\r\nWAITAOF 1 0 0`), '+OK\r\n:6\r\n*2\r\n:1\r\n:0\r\n');
  await client.ask('SET later v');
  const left = { rows: new Map(disk.synced), unsynced: [], synced: new Map(disk.synced) };
  const second = await LiveServer.start(given, undefined, new MemoryStore(new NodeTimers(), { disk: left }), SIZES);
  t.teardown(() => second.stop());
  const next = await second.connect();
  t.is(await next.ask('GET k\r\nHLEN h\r\nGET later'), '$1\r\nv\r\n:6\r\n$-1\r\n');
});

test('WAITAOF counts one copy as local, and those of other nodes as replicas', async (t) => {
  const cluster = await LiveServer.startCluster(3, {}, SIZES);
  t.teardown(() => Promise.all(cluster.map((server) => server.stop())));
  const client = await cluster[0]?.connect();
  t.is(await client?.ask('WAITAOF 1 2 0'), '*2\r\n:1\r\n:2\r\n', 'nothing was written');
  t.is(await client?.ask(`SET k v\r\n${LARGE_HSET}\r\nWAITAOF 1 2 0`), '+OK\r\n:6\r\n*2\r\n:1\r\n:2\r\n');
  t.is(await client?.ask('WAITAOF 0 3 50'), '*2\r\n:1\r\n:2\r\n', 'there is no third remote replica');
});
