import test from 'ava';
import { ReplyBuffer } from '../../../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../../../server/protocol/resp/reply-memory.js';
import { sha1 } from '../../../../server/scripting/host-functions.js';
import { ScriptEngine } from '../../../../server/scripting/script-engine.js';
import type { Script, ScriptHost } from '../../../../server/scripting/script-host.js';

/** Returns a host that pauses scripts at every opportunity if `pauses` is true, and otherwise never. */
function fakeHost(pauses: boolean): ScriptHost {
  return {
    call: ([name]) => Buffer.from(name?.toString() === 'bad' ? '-ERR bad\r\n' : ':1\r\n'),
    mayRun: () => undefined,
    log: () => undefined,
    mustStop: (checkpoint) => (pauses && checkpoint === 'can pause' ? 'pause' : undefined),
  };
}

function scriptOf(source: string): Script {
  const text = Buffer.from(source);
  return { sha: sha1(text), text };
}

/**
 * Runs a script to completion. If `between` is given, the script pauses whenever it can, and `between` is called in
 * each pause.
 */
function run(engine: ScriptEngine, script: Script, key: string, between?: () => void): string {
  const out = new ReplyBuffer(new BufferPool());
  const end = engine.run(script, [Buffer.from(key)], [], fakeHost(between !== undefined), out);
  if (typeof end === 'object') {
    do between?.();
    while (end.resume() === 'paused');
  }
  return out.takeAll().toString();
}

const LOOP = 'local n = 0 for i = 1, 3000 do n = n + redis.call("x") end';

const PAUSING: Readonly<Record<string, readonly [source: string, reply: RegExp]>> = {
  'between its calls': [`${LOOP} return {n, KEYS[1]}`, /^\*2\r\n:3000\r\n\$4\r\nmine\r\n$/],
  'without calls': ['local n = 0 for i = 1, 1e5 do n = n + select("#", unpack({1, 2, 3})) end return n', /^:300000/],
  'in pcall within pcall': [
    `return {pcall(function(a) return pcall(function(b) ${LOOP} return n + b, 7 end, a) end, 5)}`,
    /^\*4\r\n:1\r\n:1\r\n:3005\r\n:7\r\n$/,
  ],
  'before an error that it catches': [`return {pcall(function() ${LOOP} redis.call("bad") end)}`, /ERR bad\r\n$/],
  'before an error that ends it': [`${LOOP}\nredis.call("bad")`, /^-ERR bad script: \w+, on @user_script:2\.\r\n$/],
  'in the middle of cjson': [
    `local t = cjson.decode('[' .. string.rep('"a\\\\n",', 2000) .. '1]') return #t[2000] + #cjson.encode(t)`,
    /^:12005/,
  ],
};

for (const [where, [source, reply]] of Object.entries(PAUSING)) {
  test(`a script pauses ${where}, and others run meanwhile`, (t) => {
    const engine = new ScriptEngine();
    const other = scriptOf("return cjson.encode(cjson.decode('[\"' .. KEYS[1] .. '\"]'))");
    const others: string[] = [];
    const paused = run(engine, scriptOf(source), 'mine', () => others.push(run(engine, other, 'other')));
    t.regex(paused, reply);
    t.is(paused, run(engine, scriptOf(source), 'mine'));
    t.true(others.length > 10);
    t.deepEqual(new Set(others), new Set(['$9\r\n["other"]\r\n']));
  });
}

const NOT_PAUSING: Readonly<Record<string, string>> = {
  'table.sort': `table.sort({1, 2}, function() ${LOOP} sum = n end)`,
  'a pcall within gsub': `string.gsub("a", "a", function() pcall(function() ${LOOP} sum = n end) end)`,
  'a metamethod': `sum = setmetatable({}, {__index = function() ${LOOP} return n end}).x`,
  xpcall: `xpcall(function() ${LOOP} sum = n end, error)`,
  'a coroutine of its own': `sum = coroutine.wrap(function() ${LOOP} coroutine.yield(n) end)()`,
};

for (const [where, source] of Object.entries(NOT_PAUSING)) {
  test(`a script runs without pausing inside ${where}`, (t) => {
    let pauses = 0;
    const reply = run(new ScriptEngine(), scriptOf(`local sum ${source} return sum`), 'k', () => pauses++);
    t.is(reply, ':3000\r\n');
    t.true(pauses <= 1);
  });
}

test('a library never sees stale variables after running in another interpreter', (t) => {
  const engine = new ScriptEngine();
  const library = scriptOf('local n = 0 redis.register_function("count", function() n = n + 1 return n end)');
  const count = (): string => run(engine, { ...library, functionName: 'count' }, 'k');
  const long = scriptOf(LOOP);
  t.deepEqual([count(), count()], [':1\r\n', ':2\r\n']);
  run(engine, long, 'k', () => undefined);
  t.is(count(), ':3\r\n');
  for (let round = 0; round < 2; round++) {
    let first: string | undefined;
    run(engine, long, 'k', () => {
      first ??= count();
    });
    t.is(first, ':1\r\n');
  }
});

test('the interpreters of four paused scripts and a running one are all reused', (t) => {
  const engine = new ScriptEngine();
  // The setting stays in the interpreter.
  const script = scriptOf(`local old = cjson.encode_max_depth() cjson.encode_max_depth(7) ${LOOP} return old`);
  const runFive = (): string[] => {
    const outs = Array.from({ length: 5 }, () => new ReplyBuffer(new BufferPool()));
    const ends = outs.map((out, at) => engine.run(script, [], [], fakeHost(at < 4), out));
    for (const end of ends) if (typeof end === 'object') while (end.resume() === 'paused');
    return outs.map((out) => out.takeAll().toString());
  };
  t.deepEqual(runFive(), Array(5).fill(':1000\r\n'));
  t.deepEqual(runFive(), Array(5).fill(':7\r\n'));
});
