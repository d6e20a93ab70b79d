import test, { type ExecutionContext } from 'ava';
import { ScriptRecord } from '../../../../server/commands/forwarding/script-record.js';
import { commandRows } from '../../../../server/commands/table.js';
import { CommandTable } from '../../../../server/protocol/catalog/command-table.js';
import { repliesSynchronously } from '../../../../server/protocol/catalog/described-command.js';
import { requestOf } from '../../../commands/request.js';
import { oddCommand } from '../../../fuzz/hostile-requests.js';
import { longTest } from '../../../long-test.js';
import { Prng } from '../../../simulation/world/prng.js';
import { bulk, LiveServer, type RawClient } from './live-server.js';

async function serverOf(t: ExecutionContext): Promise<LiveServer> {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  return live;
}

/** Builds an inline `EVAL` with the script quoted as one argument. */
function evalOf(script: string, ...words: readonly string[]): string {
  return `EVAL "${script.replace(/[\\"]/g, '\\$&')}" ${words.length === 0 ? '0' : words.join(' ')}`;
}

function run(client: RawClient, script: string, ...words: readonly string[]): Promise<string> {
  return client.ask(evalOf(script, ...words));
}

test.serial('scripts see the same Redis version as clients', async (t) => {
  const client = await (await serverOf(t)).connect();
  const both = 'return redis.REDIS_VERSION .. " " .. string.format("%x", redis.REDIS_VERSION_NUM)';
  t.is(await run(client, both.replaceAll('"', "'")), bulk('8.8.0 80800'));
});

test.serial('a slow script does not block other clients, and takes effect once', async (t) => {
  const live = await serverOf(t);
  const [client, other] = [await live.connect(), await live.connect()];
  const script =
    'redis.call("incr", "runs") local s = 0 for i = 1, 1e6 do s = s + i end redis.call("set", "sum", s) return redis.call("get", "sum")';
  let isDone = false;
  const sum = run(client, script).finally(() => {
    isDone = true;
  });
  let pongs = 0;
  while (!isDone) {
    await other.ask('PING');
    pongs++;
  }
  t.is(await sum, bulk('500000500000'));
  t.true(pongs > 1);
  t.is(await client.ask('GET runs'), bulk('1'));
});

/** Counts script executions, including reruns. */
function countScriptRuns(t: ExecutionContext): { count: number } {
  const { begin } = ScriptRecord.prototype;
  const starts = { count: 0 };
  t.teardown(() => {
    ScriptRecord.prototype.begin = begin;
  });
  ScriptRecord.prototype.begin = function (this: ScriptRecord): void {
    starts.count++;
    begin.call(this);
  };
  return starts;
}

test.serial('a script with many calls runs once and does not block other clients', async (t) => {
  const live = await serverOf(t);
  const [client, other] = [await live.connect(), await live.connect()];
  await client.ask('CONFIG SET lua-time-limit 0');
  // Each reading takes a millisecond, so the script needs many slices on a machine of any speed.
  const { clock } = live.server;
  const { cpuUsage } = process;
  let nowUs = clock.monotonicUs();
  const monotonicUs = (): number => {
    nowUs += 1_000;
    return nowUs;
  };
  Object.defineProperty(live.server, 'clock', { value: { nowMs: () => clock.nowMs(), monotonicUs } });
  process.cpuUsage = () => ({ user: nowUs, system: 0 });
  t.teardown(() => {
    process.cpuUsage = cpuUsage;
  });
  const starts = countScriptRuns(t);
  const loop = 'for i = 1, 1000 do redis.call("hincrby", KEYS[1], "n", 1) end';
  for (const [key, body] of Object.entries({ plain: loop, caught: `pcall(function() ${loop} end)` })) {
    starts.count = 0;
    let isDone = false;
    const sum = run(client, `${body} return redis.call("hget", KEYS[1], "n")`, '1', key).finally(() => {
      isDone = true;
    });
    const seen: string[] = [];
    while (!isDone) seen.push(await other.ask('PING'));
    t.is(await sum, bulk('1000'));
    t.is(starts.count, 1);
    t.true(seen.length > 1);
  }
});

longTest('all slow scripts finish, even if there are more than can be suspended at once', async (t) => {
  const live = await serverOf(t);
  const clients = await Promise.all(Array.from({ length: 6 }, () => live.connect()));
  await clients[0]?.ask('CONFIG SET lua-time-limit 0');
  const script = 'redis.call("incr", KEYS[1]) for i = 1, 3e6 do end return redis.call("incrby", KEYS[1], ARGV[1])';
  const replies = await Promise.all(clients.map((client, at) => run(client, script, '1', `k${at}`, `${at}`)));
  t.deepEqual(
    replies,
    clients.map((_, at) => `:${at + 1}\r\n`),
  );
});

test.serial('a script that is killed between its calls has written nothing', async (t) => {
  const live = await serverOf(t);
  const [client, other] = [await live.connect(), await live.connect()];
  await client.ask('RPUSH l a');
  const endless = 'while true do redis.call("rpush", KEYS[1], "x") redis.call("hincrby", KEYS[2], "n", 1) end';
  const killed = run(client, endless, '2', 'l', 'h');
  while ((await other.ask('SCRIPT KILL')).startsWith('-NOTBUSY')) await other.ask('PING');
  t.regex(await killed, /^-ERR Error running script: Script killed by user/);
  t.is(await client.ask('LLEN l'), ':1\r\n');
  t.is(await client.ask('EXISTS h'), ':0\r\n');
});

test.serial("a restarted slow script begins in its client's database", async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  const script =
    'redis.call("set", "k", "v") redis.call("select", 1) string.rep("a", 3e6) local s = 0 for i = 1, 1e6 do s = s + i end return s';
  t.is(await run(client, script, '1', 'k'), ':500000500000\r\n');
  t.is(await client.ask('GET k'), bulk('v'));
});

longTest("a slow script replies in its client's protocol, like a fast one", async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  await client.ask('HSET h a 1');
  const values = `true, false, 1.5, {double = 1.5}, {big_number = "12"}, {set = {a = true}},
    {verbatim_string = {format = "txt", string = "x"}}, redis.call("get", "none"), redis.call("hgetall", KEYS[1])`;
  const short = `redis.setresp(3) return {${values.replace(/\n */, ' ')}}`;
  // The first script is suspended and resumed. The second moves to a worker thread.
  const longs = [`for i = 1, 1e7 do end ${short}`, `string.rep("a", 3e6) ${short}`];
  for (const [hello, long] of longs.flatMap((each) => [['HELLO 2', each] as const, ['HELLO 3', each] as const])) {
    await client.ask(hello);
    const expected = await run(client, short, '1', 'h');
    t.is(await run(client, long, '1', 'h'), expected);
    const transaction = await client.ask(`MULTI\r\n${evalOf(long, '1', 'h')}\r\nEXEC`);
    t.is(transaction, `+OK\r\n+QUEUED\r\n*1\r\n${expected}`);
  }
  const code = "redis.register_function('f', function() for i = 1, 1e7 do end return {map = {a = 1}} end)";
  await client.ask(`FUNCTION LOAD "#!lua name=l\\n${code}"`);
  t.is(await client.ask('FCALL f 0'), `%1\r\n${bulk('a')}:1\r\n`);
});

test.serial('coroutines can use the redis API and are aborted with their script', async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  await client.ask('SET k v');
  const inCoroutine = (text: string): Promise<string> =>
    run(client, `local c = coroutine.wrap(function() ${text} end) return c()`, '1', 'k');
  t.is(await inCoroutine('return redis.call("get", KEYS[1])'), bulk('v'));
  t.is(await inCoroutine('coroutine.yield(redis.call("get", KEYS[1]))'), bulk('v'));
  t.is(await inCoroutine('return redis.sha1hex("x")'), bulk('11f6ad8ec52a2984abaafd7c3b516503785c2072'));
  t.is(await inCoroutine('return redis.log(redis.LOG_DEBUG, "x")'), '$-1\r\n');
  t.is(await inCoroutine('return redis.pcall("nosuch").err'), bulk('ERR Unknown Redis command called from script'));
  t.regex(await inCoroutine('redis.call("topk.add")'), /^-ERR Unknown Redis command .*: top-k lists .* ZINCRBY/);
  t.regex(await inCoroutine('redis.call("nosuch")'), /^-ERR Unknown Redis command called from script script: /);
  t.is(await inCoroutine('return #string.rep("a", 1e5):upper()'), ':100000\r\n');
  await client.ask('CONFIG SET lua-time-limit 300');
  t.regex(await inCoroutine('while true do pcall(function() while true do end end) end'), /^-ERR the script was ended/);
});

test.serial('a script moves to a worker thread based on CPU time, and later if it makes many calls', async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  const { clock } = live.server;
  let nowUs = clock.monotonicUs();
  const monotonicUs = (): number => {
    nowUs += 30_000;
    return nowUs;
  };
  const fastClock = { nowMs: () => clock.nowMs(), monotonicUs };
  Object.defineProperty(live.server, 'clock', { value: fastClock });
  const { cpuUsage } = process;
  t.teardown(() => {
    process.cpuUsage = cpuUsage;
  });
  const starts = countScriptRuns(t);
  const runs = async (script: string): Promise<number> => {
    starts.count = 0;
    await run(client, script, '1', 'k');
    return starts.count;
  };
  process.cpuUsage = () => ({ user: 0, system: 0 });
  t.is(await runs('redis.call("get", KEYS[1]) for i = 1, 1e4 do end'), 1);
  let user = 0;
  process.cpuUsage = () => {
    user += 21_000;
    return { user, system: 0 };
  };
  t.is(await runs('for i = 1, 1000 do redis.call("incr", KEYS[1]) end'), 1);
  // The script restarts in a worker thread.
  t.is(await runs('redis.call("strlen", KEYS[1]) for i = 1, 1e4 do end'), 2);
});

test.serial('an endless script is aborted even inside pcall, and its writes are discarded', async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  await client.ask('CONFIG SET lua-time-limit 300');
  const loop = 'while true do pcall(function() while true do end end) end';
  t.regex(await run(client, `redis.call("set", "k", "v") ${loop}`), /^-ERR the script was ended after lua-time-limit/);
  t.is(await client.ask('GET k'), '$-1\r\n');
  for (const search of [
    '30000)):find(string.rep(".-", 10) .. "b")',
    '30000)):match(string.rep(".-", 10) .. "b", 1)',
    '30000)):gsub(string.rep(".-", 10) .. "b", "")',
    '3e5)):find("%bab")',
    '1e7)):find(string.rep("a", 5000) .. "b", 1, true)',
  ]) {
    t.regex(await run(client, `return (string.rep("a", ${search}`), /^-ERR the script was ended/);
  }
  // Each of these steps is slow but counts as a single Lua instruction.
  await run(client, 'redis.call("set", "long", string.rep("a", 1e6))');
  for (const step of ['s:upper()', 's:format()', 'local t = s .. s', 'redis.call("get", "long")']) {
    const endless = `local s = string.rep("a", 1e6) while true do ${step} end`;
    t.regex(await run(client, endless), /^-ERR the script was ended/);
  }
});

test.serial('SCRIPT KILL ends a long script', async (t) => {
  const live = await serverOf(t);
  const [client, other] = [await live.connect(), await live.connect()];
  const killed = run(client, 'while true do end');
  while ((await other.ask('SCRIPT KILL')).startsWith('-NOTBUSY')) await other.ask('PING');
  t.regex(await killed, /^-ERR Error running script: Script killed by user/);
});

test.serial('a script that exceeds its memory limit fails, and the next one runs', async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  t.regex(await run(client, 'local s = "x" while true do s = s .. s end'), /^-ERR .*memory/);
  t.is(await run(client, 'return 1'), ':1\r\n');
});

test.serial('EVALSHA runs a script that was loaded on another node', async (t) => {
  const cluster = await LiveServer.startCluster(2);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const [first, second] = [await cluster[0]?.connect(), await cluster[1]?.connect()];
  const sha = (await first?.ask('SCRIPT LOAD "return KEYS[1]"'))?.split('\r\n')[1];
  t.is(await second?.ask(`EVALSHA ${sha} 1 k`), bulk('k'));
  await second?.ask('SCRIPT FLUSH');
  t.is(await first?.ask(`EVALSHA ${sha} 1 k`), '-NOSCRIPT No matching script. Please use EVAL.\r\n');
});

longTest('every command allowed in scripts replies synchronously, even with many keys', async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  const commands = new CommandTable(commandRows);
  const prng = new Prng(5);
  const many = Array.from({ length: 2_000 }, (_, at) => Buffer.from(`key${at}`));
  const requests = Array.from({ length: 3_000 }, () => oddCommand(prng)).map((words) =>
    prng.chance(0.1) ? [...words, ...many] : words,
  );
  for (const command of ['MGET', 'DEL', 'EXISTS', 'MSET', 'SUNION']) requests.push([Buffer.from(command), ...many]);
  for (const words of requests) {
    const [name = many[0], subcommand = many[0]] = words;
    const command = name && commands.find(name);
    const row = (subcommand && command?.subcommands?.find(subcommand)?.row) ?? command?.row;
    if (row === undefined || !repliesSynchronously(row)) continue;
    const script = ['EVAL', 'return redis.pcall(unpack(ARGV))', '0'].map((word) => Buffer.from(word));
    const reply = await client.ask(requestOf([...script, ...words]).toString('latin1'));
    t.notRegex(reply, /not allowed from script/, `${words.slice(0, 8).join(' ').slice(0, 200)}`);
  }
});

test.serial('different scripts of the same length are not confused', async (t) => {
  const client = await (await serverOf(t)).connect();
  for (const number of [1, 2, 2, 1]) t.is(await run(client, `return ${number}`, '0'), `:${number}\r\n`);
});

test.serial('scripts and functions have separate settings, which a flush through any node resets', async (t) => {
  const cluster = await LiveServer.startCluster(2);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const [client, other] = await Promise.all(cluster.map((live) => live.connect()));
  const precision = 'return cjson.encode_number_precision(tonumber(ARGV[1]))';
  const load = `FUNCTION LOAD "#!lua name=a\\nredis.register_function('f', function(_, ARGV) ${precision} end)"`;
  await client.ask(load);
  t.is(await client.ask('FCALL f 0 3'), ':3\r\n');
  t.is(await run(client, precision), ':14\r\n');
  await run(client, precision, '0', '5');
  t.is(await run(client, precision), ':5\r\n');
  await other.ask('SCRIPT FLUSH');
  t.is(await run(client, precision), ':14\r\n');
  t.is(await client.ask('FCALL f 0'), ':3\r\n');
  await other.ask(`FUNCTION FLUSH\r\n${load}`);
  t.is(await client.ask('FCALL f 0'), ':14\r\n');
});

test.serial('a script cannot modify shared tables through metatables, iterators or table.insert', async (t) => {
  const client = await (await serverOf(t)).connect();
  const arrayMeta =
    "local json = cjson.new() json.decode_array_with_array_mt(true) local meta = getmetatable(json.decode('[]'))";
  for (const script of [
    'getmetatable(_G).note = 1',
    'select(2, pairs(_G)).note = 1',
    'select(2, ipairs(cjson)).note = 1',
    'table.insert(redis, 1)',
    `${arrayMeta} meta.note = 1`,
  ])
    t.regex(await run(client, script), /Attempt to modify a readonly table/, script);
  t.is(await run(client, `${arrayMeta} return cjson.encode(setmetatable({}, meta))`), bulk('[]'));
  t.is(await run(client, 'local n = 0 for _ in pairs(os) do n = n + 1 end return n'), ':1\r\n');
});
