/** Tests collections with more elements than JavaScript's limit on function arguments. */
import test from 'ava';
import { byMode } from '../../../../run-mode.js';
import { bulks, LiveServer } from '../live-server.js';

const ELEMENTS = byMode(20_000, 130_000);
const ELEMENTS_PER_COMMAND = 10_000;
const FIELDS_PER_COMMAND = 1_000;

test('many elements are dumped, restored, and changed by a script', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (let from = 0; from < ELEMENTS; from += ELEMENTS_PER_COMMAND) {
    const members = Array.from({ length: ELEMENTS_PER_COMMAND }, (_, at) => `${from + at}`);
    await client.ask(bulks('SADD', 'many', ...members));
  }
  const size = `:${ELEMENTS}\r\n`;
  t.is(await client.ask('SCARD many'), size);
  // Use a script, so that the test client does not have to re-encode the binary payload.
  const restoring = `EVAL 'return redis.call("restore", KEYS[2], 0, redis.call("dump", KEYS[1]))' 2 many restored`;
  t.is(await client.ask(restoring), '+OK\r\n');
  t.is(await client.ask('SCARD restored'), size);
  const adding = `for i = 1, ${ELEMENTS}, 5000 do
    local more = {}
    for at = i, i + 4999 do more[#more + 1] = "more" .. at end
    redis.call("sadd", KEYS[1], unpack(more))
  end`;
  t.is(await client.ask(`EVAL '${adding.replaceAll('\n', ' ')}' 1 many`), '$-1\r\n');
  t.is(await client.ask('SCARD many'), `:${2 * ELEMENTS}\r\n`);
});

test('a very large collection can be renamed, and copied over an existing one', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const value = 'x'.repeat(1_000);
  for (const [key, count] of [
    ['long', 20_000],
    ['other', 2_000],
  ] as const) {
    for (let from = 0; from < count; from += FIELDS_PER_COMMAND) {
      const fields = Array.from({ length: FIELDS_PER_COMMAND }, (_, at) => [`f${from + at}`, value]);
      await client.ask(bulks('HSET', key, ...fields.flat()));
    }
  }
  t.is(await client.ask('COPY long other REPLACE'), ':1\r\n');
  t.is(await client.ask('HLEN other'), ':20000\r\n');
  t.is(await client.ask('RENAME long new'), '+OK\r\n');
  t.is(await client.ask('HLEN new'), ':20000\r\n');
  t.is(await client.ask('EXISTS long'), ':0\r\n');
});
