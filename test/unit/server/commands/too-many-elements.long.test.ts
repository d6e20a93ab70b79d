import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { bulk, LiveServer } from './live-server.js';

const LOADED_MAX = byMode(200, 1_000);
const MANY = byMode(240, 1_200);
const TOO_MANY = /^-ERR this key has too many elements for the memory of its node: .*\r\n$/;

const cluster = await LiveServer.startCluster(2, {}, { smallElementsMax: 8, loadedElementsMax: LOADED_MAX });
test.after.always(() => Promise.all(cluster.map((live) => live.stop())));

for (const [at, live] of cluster.entries()) {
  test(`a collection too large to load still serves commands on specific elements, through node ${at}`, async (t) => {
    const client = await live.connect();
    const key = `scores:${at}`;
    for (let i = 0; i < MANY; i++) await client.ask(`ZADD ${key} ${i} m${i}`);
    t.is(await client.ask(`ZCARD ${key}`), `:${MANY}\r\n`);
    t.is(await client.ask(`ZRANGE ${key} 0 1`), `*2\r\n${bulk('m0')}${bulk('m1')}`);
    t.regex(await client.ask(`ZRANGE ${key} 0 -1`), TOO_MANY);
    const clients = await Promise.all(Array.from({ length: 20 }, () => live.connect()));
    const replies = clients.map((each, i) => each.ask(i % 2 === 0 ? `ZINCRBY ${key} 1 m${i}` : `ZRANGE ${key} 0 -1`));
    for (const [i, reply] of (await Promise.all(replies)).entries()) {
      if (i % 2 === 0) t.is(reply, bulk(String(i + 1)));
      else t.regex(reply, TOO_MANY);
    }
    t.regex(await client.ask(`DUMP ${key} VERSION 10 CURSOR 0`), /^\*5\r\n/);
    for (const command of ['DUMP', 'SORT']) {
      t.regex(await client.ask(`${command} ${key}`), /^-ERR this key has too many elements /, command);
    }
    t.is(await client.ask(`OBJECT ENCODING ${key}`), bulk('skiplist'));
    t.is(await client.ask(`DEL ${key}`), ':1\r\n');
    t.is(await client.ask(`ZRANGE ${key} 0 1`), '*0\r\n');
  });

  test(`a list grows beyond the element limit, and only a full read fails, through node ${at}`, async (t) => {
    const client = await live.connect();
    const key = `queue:${at}`;
    for (let length = 1; length <= 4 * MANY; length++)
      t.is(await client.ask(`RPUSH ${key} job${length}`), `:${length}\r\n`);
    t.regex(await client.ask(`SORT ${key} ALPHA`), TOO_MANY);
    t.is(await client.ask(`LINDEX ${key} ${2 * MANY}`), bulk(`job${2 * MANY + 1}`));
    for (let at = 1; at <= 4 * MANY; at++) t.is(await client.ask(`LPOP ${key}`), bulk(`job${at}`));
  });
}
