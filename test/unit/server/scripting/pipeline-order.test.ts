import test from 'ava';
import { bulk, LiveServer } from '../commands/live-server.js';

/** More than the runs after which a script is assumed to declare all its keys. */
const RUNS = 150;

test.serial('a script with undeclared keys keeps its place in a pipeline, however often it has run', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const read = (key: string): string => `EVAL "return redis.call('GET', ARGV[1])" 0 ${key}`;
  for (let run = 0; run < RUNS; run++) await client.ask(read(`unused${run}`));
  for (const write of ['SET k new', 'MSETNX k new other new', 'RENAME from k', 'MULTI\r\nSET k new\r\nEXEC']) {
    const replies = await client.ask(['SET from new', write, read('k'), 'SET k later'].join('\r\n'));
    t.true(replies.endsWith(`${bulk('new')}+OK\r\n`), `${write}: ${replies}`);
    await client.ask('DEL k');
  }
});
