import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { bulk, LiveServer } from './live-server.js';

const LOADED_MAX = byMode(200, 1_000);
const MANY = byMode(240, 1_200);
const TOO_MANY = /^-ERR this key has too many elements for the memory of its node: .*\r\n$/;
const FULL = /^-OOM this key has too many elements for the memory of its node: /;

const cluster = await LiveServer.startCluster(2, {}, { smallElementsMax: 8, loadedElementsMax: LOADED_MAX });
test.after.always(() => Promise.all(cluster.map((live) => live.stop())));

for (const [at, live] of cluster.entries()) {
  test(`a collection too large to load still serves commands on specific elements, through node ${at}`, async (t) => {
    const client = await live.connect();
    const key = `scores:${at}`;
    for (let i = 0; i < MANY; i++) await client.ask(`ZADD ${key} ${i} m${i}`);
    t.is(await client.ask(`ZCARD ${key}`), `:${MANY}\r\n`);
    t.regex(await client.ask(`ZRANGE ${key} 0 1`), TOO_MANY);
    const clients = await Promise.all(Array.from({ length: 20 }, () => live.connect()));
    const replies = clients.map((each, i) => each.ask(i % 2 === 0 ? `ZINCRBY ${key} 1 m${i}` : `ZRANGE ${key} 0 1`));
    for (const [i, reply] of (await Promise.all(replies)).entries()) {
      if (i % 2 === 0) t.is(reply, bulk(String(i + 1)));
      else t.regex(reply, TOO_MANY);
    }
    for (const command of ['DUMP', 'SORT']) {
      t.regex(await client.ask(`${command} ${key}`), /^-ERR this key has too many elements /, command);
    }
    t.is(await client.ask(`OBJECT ENCODING ${key}`), bulk('skiplist'));
    t.is(await client.ask(`DEL ${key}`), ':1\r\n');
    t.is(await client.ask(`ZRANGE ${key} 0 1`), '*0\r\n');
  });

  test(`a list at the element limit rejects pushes but allows pops, through node ${at}`, async (t) => {
    const client = await live.connect();
    const key = `queue:${at}`;
    let length = 0;
    let reply = '';
    while (!FULL.test(reply)) {
      reply = await client.ask(`RPUSH ${key} job`);
      if (!FULL.test(reply)) t.is(reply, `:${++length}\r\n`);
    }
    t.true(length >= LOADED_MAX / 2 && length <= LOADED_MAX);
    await client.ask(`RPUSH source:${at} kept`);
    t.regex(await client.ask(`RPOPLPUSH source:${at} ${key}`), FULL);
    t.is(await client.ask(`LPOP source:${at}`), bulk('kept'), 'a rejected move leaves the element in its source');
    t.is(await client.ask(`LLEN ${key}`), `:${length}\r\n`);
    for (let i = 0; i < length / 2; i++) t.is(await client.ask(`LPOP ${key}`), bulk('job'));
    t.regex(await client.ask(`LPUSH ${key} job`), /^:\d+\r\n$/);
  });
}
