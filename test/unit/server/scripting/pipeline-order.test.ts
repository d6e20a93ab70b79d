import test from 'ava';
import { bulk, LiveServer } from '../commands/live-server.js';

const RUNS = 150;

test.serial('a script with undeclared keys keeps its place in a pipeline, however often it has run', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const read = `EVAL "return redis.call('GET', ARGV[1])" 0 k`;
  for (let run = 0; run < RUNS; run++) await client.ask(read);
  // The first SET waits for the DEL, which gives the script a chance to overtake it.
  const replies = await client.ask(['DEL k other', 'SET k new', read, 'SET k later'].join('\r\n'));
  t.is(replies, `:0\r\n+OK\r\n${bulk('new')}+OK\r\n`);
});

test.serial('a script keeps its place in a pipeline when it first uses an undeclared key', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const read = `EVAL "return redis.call('GET', ARGV[1] or KEYS[1])" 1 declared`;
  for (let run = 0; run < RUNS; run++) await client.ask(read);
  const replies = await client.ask(['DEL k other', 'SET k new', `${read} k`, 'SET k later'].join('\r\n'));
  t.is(replies, `:0\r\n+OK\r\n${bulk('new')}+OK\r\n`);
});
