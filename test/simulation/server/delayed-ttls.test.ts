/** A relative TTL or timeout starts where its command takes effect, however long the command has waited. */

import test from 'ava';
import { newElement } from '../../../server/datatypes/new-element.js';
import { dumpedValue } from '../../../server/datatypes/rdb/stored-value.js';
import { dumpedElements } from '../../../server/datatypes/rdb/value-payload.js';
import { SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { lockKey } from './lock-key.js';
import type { Stage } from './stage.js';

const TTL_MS = 2_000;
const WAIT_US = 450_000;
const PAYLOADS: Record<string, Buffer | undefined> = {
  string: dumpedValue({ value: Buffer.from('2'), isCollection: false }, 0),
  hash: dumpedElements('hash', [newElement('f', Buffer.from('2'))]),
};
/** `$` is the key. */
const CASES: readonly (readonly [prepare: string, command: string])[] = [
  ['SET $ 1', `SET $ 2 PX ${TTL_MS}`],
  ['SET $ 1', 'SETEX $ 2 2'],
  ['SET $ 1', `PSETEX $ ${TTL_MS} 2`],
  ['DEL $', `SET $ 2 NX PX ${TTL_MS}`],
  ['SET $ 1', 'SET $ 2 XX GET EX 2'],
  ['SET $ 1', `PEXPIRE $ ${TTL_MS}`],
  ['SADD $ a', 'EXPIRE $ 2 NX'],
  ['SET $ 1', `GETEX $ PX ${TTL_MS}`],
  ['SET $ 1', `INCREX $ PX ${TTL_MS}`],
  ['SET $ 1', `MSETEX 2 $ 2 other 2 PX ${TTL_MS}`],
  ['SET $ 1', `RESTORE $ ${TTL_MS} string REPLACE`],
  ['SADD $ a', `RESTORE $ ${TTL_MS} hash REPLACE`],
  ['HSET $ f 1', `HPEXPIRE $ ${TTL_MS} FIELDS 1 f`],
];

/** Each holds up the commands on a key, and resolves to the time at which they can run. */
const DELAYS: Record<string, (stage: Stage, key: string, send: () => void) => Promise<number>> = {
  async 'a lock'(stage, key, send) {
    const unlock = await lockKey(stage, key);
    send();
    await stage.sleep(WAIT_US);
    unlock();
    return stage.leaderOf(key).nowMs;
  },
  async 'a stalled leader'(stage, key, send) {
    stage.leaderOf(key).freeze(WAIT_US);
    send();
    await stage.sleep(WAIT_US);
    return stage.leaderOf(key).nowMs;
  },
};

for (const [cause, delay] of Object.entries(DELAYS)) {
  test.serial(`a TTL does not run while its command waits for ${cause}`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      for (const [prepare, text] of CASES) {
        const key = stage.unique('key');
        const origins = stage.origins.filter((origin) => cause === 'a lock' || origin !== stage.leaderOf(key));
        const client = await stage.connect(origins);
        await client.call(...prepare.replace('$', key).split(' '));
        const words = text.replace('$', key).split(' ');
        const command = words.map((word) => PAYLOADS[word] ?? word) as Command;
        const replies: Promise<unknown>[] = [];
        const freeMs = await delay(stage, key, () => replies.push(client.call(...command)));
        await Promise.all(replies);
        const read = text.startsWith('H') ? ['HPEXPIRETIME', key, 'FIELDS', 1, 'f'] : ['PEXPIRETIME', key];
        const expiryMs = Number((await client.call(...read)).value);
        t.true(expiryMs >= Math.floor(freeMs) + TTL_MS - 1, `${text} expires after ${expiryMs - freeMs} ms`);
      }
    };
    await onHealthyCluster(4, SEED, play, ROW);
  });
}

test.serial('the timeout of a blocking pop does not run while the pop waits for its key', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const [client, producer] = await stage.connectUsers(2);
    const unlock = await lockKey(stage, 'queue');
    const popped = client.call('BLPOP', 'queue', 0.3);
    await stage.sleep(WAIT_US);
    unlock();
    await stage.sleep(150_000);
    await producer.call('RPUSH', 'queue', 'job');
    t.deepEqual((await popped).value, ['queue', 'job']);
  });
});
