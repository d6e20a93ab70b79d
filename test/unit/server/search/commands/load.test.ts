/** One client's searches neither hold the thread nor fill the memory. The tests count work, and do not time it. */
import test from 'ava';
import { ReplyBuffer } from '../../../../../server/protocol/resp/reply-buffer.js';
import { Coordinator } from '../../../../../server/search/coordination/coordinator.js';
import { CONNECTION_SEARCHES_MAX, PARSED_QUERY_BYTES_MAX, SLICE_US_MAX } from '../../../../../server/search/limits.js';
import { searchableJson } from '../../../../../server/types/json/searchable.js';
import { stubMethod } from '../../../../simulation/fixtures/stub-method.js';
import { startNodes, untilMatch } from './search-client.js';

const MIB = 2 ** 20;
const times = (count: number, item: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => item(at));
/** After small replies, a connection runs many commands at once. */
const SMALL_REPLIES = times(300, () => 'PING');

test.serial('a client that reads no replies is closed before its pipeline has written them all', async (t) => {
  const { nodes, connect } = await startNodes(t, 1);
  const [ask, greedy] = [await connect(), await nodes[0].connect()];
  await ask('CONFIG SET client-output-buffer-limit "normal 16mb 0 0"');
  await ask('FT.CREATE i SCHEMA t TAG', `HSET d t a long ${'x'.repeat(50_000)}`);
  await greedy.ask(SMALL_REPLIES.join('\r\n'));
  let written = 0;
  const { bulk } = ReplyBuffer.prototype;
  stubMethod(t, ReplyBuffer.prototype, 'bulk', function (this: ReplyBuffer, value) {
    written += value.length;
    bulk.call(this, value);
  });
  greedy.socket.pause();
  greedy.socket.write(`FT.SEARCH i * RETURN 900 ${times(300, (at) => `long AS f${at}`).join(' ')}\r\n`.repeat(20));
  await untilMatch(() => ask('INFO stats'), /client_output_buffer_limit_disconnections:1/);
  t.true(written < 64 * MIB, `${written}`);
});

test.serial('the searches in progress are limited for each connection, and by the size of their queries', async (t) => {
  const { connect } = await startNodes(t, 1);
  const clients = await Promise.all(times(12, String).map(() => connect()));
  await clients[0]('FT.CREATE i SCHEMA w TEXT', 'HSET d w x');
  let [running, most] = [0, 0];
  const { search } = Coordinator.prototype;
  stubMethod(t, Coordinator.prototype, 'search', async function (this: Coordinator, ...args) {
    most = Math.max(most, ++running);
    await new Promise((resolve) => setTimeout(resolve, 100));
    running--;
    return search.apply(this, args);
  });
  for (const ask of clients) await ask(...SMALL_REPLIES);
  t.regex(await clients[0](...times(64, () => 'FT.SEARCH i x NOCONTENT')), /^(\*2 :1 d ?){64}$/);
  t.true(most <= CONNECTION_SEARCHES_MAX, `${most}`);
  const query = 'x'.padEnd(60_000, ',');
  const longSearches = times(6, () => `FT.SEARCH i ${query} NOCONTENT`);
  most = 0;
  await clients[0](...longSearches);
  t.true(most * query.length <= PARSED_QUERY_BYTES_MAX / 8, `${most}`);
  for (const reply of await Promise.all(clients.map((ask) => ask(...longSearches))))
    t.regex(reply, /^(\*2 :1 d ?){6}$/);
  t.true(most * query.length <= PARSED_QUERY_BYTES_MAX, `${most}`);
});

test.serial('slow paths are indexed and returned in slices, and few documents stay parsed', async (t) => {
  const ask = await (await startNodes(t, 1)).connect();
  const parsed = new Set<object>();
  const most = { inTick: 0, parsed: 0 };
  let inTick = 0;
  const slowly = <T>(result: T): T => {
    if (inTick++ === 0) setImmediate(() => (inTick = 0));
    most.inTick = Math.max(most.inTick, inTick);
    for (const endMs = performance.now() + 1; performance.now() < endMs;);
    return result;
  };
  const { contentOf } = searchableJson;
  stubMethod(t, searchableJson, 'contentOf', (elements) => {
    const content = contentOf(elements);
    return (
      content && {
        select: (selector) => slowly(content.select(selector)),
        text(selector) {
          most.parsed = Math.max(most.parsed, parsed.add(content).size);
          return slowly(content.text(selector));
        },
        whole: () => content.whole(),
        release: () => parsed.delete(content),
      }
    );
  });
  await ask('FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC', ...SMALL_REPLIES);
  await ask('MULTI', ...times(100, (at) => `JSON.SET d${at} $ '{"n":1}'`), 'EXEC');
  t.regex(await ask('FT.SEARCH i * RETURN 1 n LIMIT 0 100'), /^\*201 :100( d\d+ \*2 n 1){100}$/);
  t.true(most.inTick <= (3 * SLICE_US_MAX) / 1000, `${most.inTick}`);
  t.is(most.parsed, 1);
});

test.serial('a path of RETURN that needs too much work gives an error, and the other paths their values', async (t) => {
  const ask = await (await startNodes(t, 1)).connect();
  await ask('FT.CREATE i ON JSON SCHEMA $.t AS t TAG', `JSON.SET d $ [1,${'['.repeat(100)}${']'.repeat(101)}`);
  t.regex(
    await ask('FT.SEARCH i * RETURN 4 $..*..*..*..*..* AS costly $[0]'),
    /^\*3 :1 d \*4 costly -ERR the path .* too much work.* \$\[0\] 1$/,
  );
});
