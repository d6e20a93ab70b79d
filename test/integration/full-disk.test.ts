/** A disk that clients have filled still takes deletions, and the node starts on it. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { localNodes } from '../../scripts/harness/processes/local-nodes.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { smallDisk } from '../unit/cluster/storage/disk/small-disk.js';
import { PATIENT, portPairs, READY_MS } from './processes.js';

const DISK_MIB = 256;
const AT_ONCE = 500;
/** The longest that are journaled, and others. */
const VALUE_BYTES = byMode([10_000], [1_900, 10_000]);

for (const valueBytes of VALUE_BYTES) {
  test.serial(
    `a disk full of values of ${valueBytes} bytes takes every deletion, and the node starts again`,
    async (t) => {
      const disk = smallDisk(t, DISK_MIB);
      const [node] = localNodes(join(disk, 'data'), await portPairs(1), PATIENT);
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
      const taken: string[] = [];
      let refusals: string[] = [];
      // Room comes back whenever a part of the journal is settled. So it writes until it has seen both signs of a full disk together.
      const isFull = async (): Promise<boolean> =>
        refusals.length === AT_ONCE && /\r\nstore_disk_nearly_full:1\r/.test(await writer.info('persistence'));
      for (let next = 0; !(await isFull()); ) {
        const keys = Array.from({ length: AT_ONCE }, () => `key:${next++}`);
        const answers = await Promise.allSettled(keys.map((key) => writer.set(key, value)));
        for (const [at, { status }] of answers.entries()) if (status === 'fulfilled') taken.push(keys[at] ?? '');
        refusals = answers.flatMap((answer) => (answer.status === 'rejected' ? String(answer.reason) : []));
      }
      t.regex(refusals[0], /^ReplyError: IOERR .*ENOSPC/);
      t.true(taken.length > AT_ONCE);
      await node.kill();
      writer.disconnect();

      const deleter = await start();
      for (let at = 0; at < taken.length; at += AT_ONCE) {
        const some = taken.slice(at, at + AT_ONCE);
        t.deepEqual(await Promise.all(some.map((key) => deleter.del(key))), new Array(some.length).fill(1));
      }
      await node.kill();
      deleter.disconnect();

      (await start()).disconnect();
      // Until a node has counted, it goes by the number that it has saved last.
      await waitUntil('no key is left', READY_MS, async () => {
        const count = await sendCommand(node.port, 'DBSIZE');
        return count === 0 || `there are ${count}`;
      });
      await waitUntil('it has room again', READY_MS, async () => {
        const answer = await sendCommand(node.port, 'SET', 'again', 'x'.repeat(valueBytes)).catch(
          (error: Error) => error.message,
        );
        return answer === 'OK' || String(answer);
      });
    },
  );
}
