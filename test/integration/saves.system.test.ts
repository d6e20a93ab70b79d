import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { localNodes } from '../../scripts/harness/processes/local-nodes.js';
import { smallDisk } from '../unit/cluster/storage/disk/small-disk.js';
import { LONG_TIMEOUTS, portPairs, READY_MS } from './processes.js';

test('a save that does not fit fails before the store runs short of space', async (t) => {
  const [node] = localNodes(join(smallDisk(t, 128), 'data'), await portPairs(1), LONG_TIMEOUTS);
  t.teardown(() => node.kill());
  void node.launch();
  await node.ready(0, READY_MS);
  const client = new Redis(node.port, '127.0.0.1');
  t.teardown(() => client.disconnect());
  const [, dir] = (await client.config('GET', 'dir')) as string[];
  await client.set('first', 'v');
  await client.save();
  const previous = readFileSync(join(dir, 'dump.rdb'));
  for (let at = 0; at < 80; at++) await client.set(`k${at}`, randomBytes(512 * 1024));

  await client.bgsave();
  let info: string;
  do {
    await client.incr('meanwhile');
    info = await client.info('persistence');
    t.regex(info, /store_disk_nearly_full:0/);
  } while (info.includes('rdb_bgsave_in_progress:1'));
  t.regex(info, /rdb_last_bgsave_status:err/);
  t.regex(node.logTail(), /too little free space/);
  t.deepEqual(readFileSync(join(dir, 'dump.rdb')), previous);
  t.false(readdirSync(dir).some((name) => name.startsWith('temp-')));
});
