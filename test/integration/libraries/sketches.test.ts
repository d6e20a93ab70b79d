/** The Bloom filter and count-min APIs of node-redis, as a user with only those commands and one key prefix. */
import test, { type ExecutionContext } from 'ava';
import { createClient } from 'redis';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { cluster } from '../shared-cluster.js';
import { assertReplies } from './assert-replies.js';

async function connect(t: ExecutionContext, RESP: 2 | 3) {
  const [username, password, { port }] = ['sketches', 'a password', cluster.node(0)];
  const rules = ['on', `>${password}`, '~sketch:*', '+@bloom', '+@cms', '+@connection', '+@transaction'];
  await sendCommand(port, 'ACL', 'SETUSER', username, 'reset', ...rules);
  const client = await createClient({ RESP, username, password, socket: { host: '127.0.0.1', port } }).connect();
  t.teardown(() => sendCommand(port, 'ACL', 'DELUSER', username));
  t.teardown(() => client.destroy());
  return client;
}

for (const RESP of [2, 3] as const) {
  test.serial(`node-redis: Bloom filters, with RESP${RESP}`, async (t) => {
    const client = await connect(t, RESP);
    const [{ bf }, key, copy] = [client, `sketch:seen ${RESP}`, `sketch:copy ${RESP}`];
    await assertReplies(t, [
      [bf.reserve(key, 0.001, 50, { EXPANSION: 4 }), 'OK'],
      [bf.add(key, 'a'), true],
      [bf.add(key, 'a'), false],
      [bf.mAdd(key, ['a', 'b']), [false, true]],
      [bf.insert(key, ['b', 'c'], { NOCREATE: true }), [false, true]],
      [bf.exists(key, 'c'), true],
      [bf.mExists(key, ['a', 'z']), [true, false]],
      [bf.card(key), 3],
      [client.multi().bf.add(key, 'd').bf.exists(key, 'd').exec(), [true, true]],
    ]);
    t.like(await bf.info(key), { Capacity: 50, 'Number of items inserted': 4, 'Expansion rate': 4 });

    const items = Array.from({ length: 300 }, (_, at) => `item ${at}`);
    await bf.mAdd(key, items);
    const binary = client.withTypeMapping({ 36: Buffer }).bf;
    for (
      let part = await binary.scanDump(key, 0);
      part.iterator !== 0;
      part = await binary.scanDump(key, part.iterator)
    )
      await bf.loadChunk(copy, part.iterator, part.chunk);
    t.false((await bf.mExists(copy, items)).includes(false));
    t.deepEqual(await bf.info(copy), await bf.info(key));
    await t.throwsAsync(bf.add('other', 'a'), { message: /^NOPERM/ });
  });

  test.serial(`node-redis: count-min sketches, with RESP${RESP}`, async (t) => {
    const [{ cms }, day, week] = [await connect(t, RESP), `sketch:day ${RESP}`, `sketch:week ${RESP}`];
    await assertReplies(t, [
      [cms.initByDim(day, 2000, 7), 'OK'],
      [cms.initByProb(week, 0.001, 0.01), 'OK'],
      [cms.incrBy(day, { item: 'a', incrementBy: 5 }), [5]],
      [cms.merge(week, [{ name: day, weight: 3 }]), 'OK'],
      [cms.query(week, ['a', 'z']), [15, 0]],
    ]);
    t.like(await cms.info(week), { width: 2000, depth: 7, count: 15 });
    await t.throwsAsync(cms.merge(week, ['other']), { message: /^NOPERM/ });
  });
}
