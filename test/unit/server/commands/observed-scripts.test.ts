/** `MONITOR` and `INFO` report the commands that scripts call in the same way as Redis. */
import testOf, { type TestFn } from 'ava';
import { LiveServer } from './live-server.js';

const test = testOf as TestFn<LiveServer>;

test.beforeEach(async (t) => {
  t.context = await LiveServer.start();
});
test.afterEach.always((t) => t.context.stop());

test("MONITOR shows a script's commands once, after the script, even if undeclared keys cause a rerun", async (t) => {
  const [monitor, client] = await Promise.all([t.context.connect(), t.context.connect()]);
  await monitor.ask('MONITOR');
  await client.ask(`EVAL "redis.call('SET', 'a', ARGV[1]) redis.call('select', 3) return redis.call('get', 'b')" 0 x`);
  await client.ask('PING');
  const lines = (await monitor.ask('PING'))
    .split('\r\n')
    .flatMap((line) => /\[(\d \S+)\] "(\w+)"/.exec(line)?.slice(1).join(' ') ?? []);
  const seen = lines.map((line) => line.replace(/127\S+/, 'client').toLowerCase());
  t.deepEqual(seen.slice(1, 6), ['0 client eval', '0 lua set', '3 lua select', '3 lua get', '0 client echo']);
});

test('MONITOR shows the selected database number after SWAPDB', async (t) => {
  const [monitor, client] = await Promise.all([t.context.connect(), t.context.connect()]);
  await client.ask('SWAPDB 0 5');
  await monitor.ask('MONITOR');
  await client.ask(`EVAL "return redis.call('get', 'a')" 0`);
  const lines = await monitor.ask('PING');
  t.regex(lines, /\[0 127\S+\] "EVAL"/);
  t.regex(lines, /\[0 lua\] "get"/);
});

test("INFO counts a script's commands and errors exactly once", async (t) => {
  const client = await t.context.connect();
  for (const script of [
    "redis.call('SET', 'a', 1) return redis.call('LPUSH', 'a', 1)",
    "return redis.pcall('LPUSH', 'a', 1)",
    "redis.pcall('LPUSH', 'a', 1) redis.pcall('GET') return 1",
    "return redis.error_reply('MINE it is')",
  ]) {
    await client.ask(`EVAL "${script}" 0`);
  }
  const info = await client.ask('INFO everything');
  const counts = (name: string) =>
    new RegExp(
      `\\n${name}:(?:calls=(\\d+).*,rejected_calls=(\\d+),failed_calls=(\\d+)(?:,slowlog_.*)?|count=(\\d+))\\r`,
    )
      .exec(info)
      ?.slice(1)
      .filter(Boolean)
      .join(' ');
  t.is(counts('cmdstat_set'), '1 0 0');
  t.is(counts('cmdstat_lpush'), '3 0 3');
  t.is(counts('cmdstat_get'), '0 1 0');
  t.is(counts('cmdstat_eval'), '4 0 3');
  t.is(counts('errorstat_WRONGTYPE'), '3');
  t.is(counts('errorstat_ERR'), '1');
  t.is(counts('errorstat_MINE'), '1');
  t.regex(info, /\nnumber_of_cached_scripts:4\r/);
});
