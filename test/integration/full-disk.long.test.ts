/** A node with a full disk still accepts deletes and can restart. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { localNodes } from '../../scripts/harness/processes/local-nodes.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { smallDisk } from '../unit/cluster/storage/disk/small-disk.js';
import { LONG_TIMEOUTS, portPairs, READY_MS } from './processes.js';

const DISK_MIB = 256;
const BATCH_SIZE = 500;
/** 1,900 bytes is about the largest value stored in the journal. Larger ones go to value files. */
const VALUE_BYTES = byMode([10_000], [1_900, 10_000]);

for (const valueBytes of VALUE_BYTES) {
  test.serial(`a node whose disk is full of ${valueBytes}-byte values restarts and accepts every delete`, async (t) => {
    const disk = smallDisk(t, DISK_MIB);
    const [node] = localNodes(join(disk, 'data'), await portPairs(1), LONG_TIMEOUTS);
    t.truthy(node);
    if (node === undefined) return;
    t.teardown(() => node.kill());
    const start = async (): Promise<Redis> => {
      void node.launch();
      await node.ready(0, READY_MS);
      const client = new Redis(node.port, '127.0.0.1');
      client.on('error', () => undefined);
      t.teardown(() => client.disconnect());
      return client;
    };
    const writer = await start();
    const value = randomBytes(valueBytes);
    const acknowledged: string[] = [];
    let refusals: string[] = [];
    // Each journal checkpoint frees some space, so keep writing until a whole batch fails while INFO also reports a
    // nearly full disk.
    const isFull = async (): Promise<boolean> =>
      refusals.length === BATCH_SIZE && /\r\nstore_disk_nearly_full:1\r/.test(await writer.info('persistence'));
    for (let next = 0; !(await isFull());) {
      const keys = Array.from({ length: BATCH_SIZE }, () => `key:${next++}`);
      const replies = await Promise.allSettled(keys.map((key) => writer.set(key, value)));
      for (const [at, { status }] of replies.entries()) if (status === 'fulfilled') acknowledged.push(keys[at] ?? '');
      refusals = replies.flatMap((reply) => (reply.status === 'rejected' ? String(reply.reason) : []));
    }
    t.regex(refusals[0], /^ReplyError: IOERR .*ENOSPC/);
    t.true(acknowledged.length > BATCH_SIZE);
    await node.kill();
    writer.disconnect();

    const deleter = await start();
    for (let at = 0; at < acknowledged.length; at += BATCH_SIZE) {
      const batch = acknowledged.slice(at, at + BATCH_SIZE);
      t.deepEqual(await Promise.all(batch.map((key) => deleter.del(key))), new Array(batch.length).fill(1));
    }
    await node.kill();
    deleter.disconnect();

    (await start()).disconnect();
    // Until its recount finishes, a node reports the last saved key count.
    await waitUntil('no key is left', READY_MS, async () => {
      const count = await sendCommand(node.port, 'DBSIZE');
      return count === 0 || `there are ${count}`;
    });
    await waitUntil('writes succeed again', READY_MS, async () => {
      const reply = await sendCommand(node.port, 'SET', 'again', 'x'.repeat(valueBytes)).catch(
        (error: Error) => error.message,
      );
      return reply === 'OK' || String(reply);
    });
  });
}
