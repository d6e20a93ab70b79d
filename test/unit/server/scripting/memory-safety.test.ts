/** No script may crash the interpreter or damage its memory, whatever it passes to a library function. */
import test from 'ava';
import { ReplyBuffer } from '../../../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../../../server/protocol/resp/reply-memory.js';
import { sha1 } from '../../../../server/scripting/host-functions.js';
import { ScriptEngine } from '../../../../server/scripting/script-engine.js';
import { noRun, type ScriptHost } from '../../../../server/scripting/script-host.js';
import { treeOf } from '../../../commands/reply-tree.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/prng.js';

const CALLS_PER_FUNCTION = byMode(60, 1500);
/** The engine replies like this when it has caught a trap and discarded the interpreter. */
const CRASHED = /the script was ended/;
/** Replaces `lua-time-limit`. The engine checks it about once per thousand instructions. */
const CHECKS_MAX = 2000;
/** Walks all of Lua's objects, and then allocates, which exposes damaged memory. */
const HEALTH_CHECK = "collectgarbage() local t = {} for i = 1, 200 do t[i] = ('x'):rep(i) end return #table.concat(t)";

const NUMBERS = '0 1 -1 2 0.5 255 7999 8001 2^31-1 2^31 -2^31 -2^31+1 -2^31-1 2^32 2^53 -2^63 1e308 1/0 -1/0 0/0'.split(
  ' ',
);
const STRINGS = [
  ...[
    '',
    'a',
    '\\0',
    '%',
    '[',
    '%b',
    '%f',
    '(()',
    '%9',
    '%99.99f',
    '%q%s%c%d',
    '2147483647',
    '-2147483648',
    '#',
    'step',
  ],
  ...[
    'c2147483647',
    'bc0',
    'i2147483648',
    '!4294967296d',
    '\\27Lua',
    '\\219\\255\\255\\255\\255',
    '\\221\\127\\255\\255\\255',
  ],
]
  .map((text) => `'${text}'`)
  .concat(['a', 'a?', '.-', '(', '[', '{"a":', '\\145', '%s', 'b'].map((text) => `('${text}'):rep(20000)`));
const TABLES = [
  '{}',
  '{1, 2, 3}',
  "{'a', [2^31-1] = 1, [-2^31] = 2}",
  'cyclic()',
  'nested()',
  '_G',
  'setmetatable({}, {__index = recurse, __tostring = recurse})',
];
const OTHERS = [
  'nil',
  'true',
  'cjson.null',
  'recurse',
  'error',
  'function() return true end',
  'coroutine.create(recurse)',
  'unpack({}, 1, 7900)',
];
const HELPERS = `
local function cyclic() local t = {} t[1] = t return t end
local function nested() local t = {} for _ = 1, 5000 do t = {t} end return t end
local function recurse() return (('a'):gsub('a', recurse)) end`;

function run(engine: ScriptEngine, code: string): string {
  let checks = 0;
  const host: ScriptHost = {
    ...noRun().host,
    call: () => Buffer.from('+OK\r\n'),
    mustStop: (point) =>
      point === 'before long work' || ++checks > CHECKS_MAX ? { error: 'ERR too slow' } : undefined,
  };
  const out = new ReplyBuffer(new BufferPool());
  const text = Buffer.from(code, 'latin1');
  engine.run({ sha: sha1(text), text }, [], [], host, out);
  return out.takeAll().toString('latin1');
}

test('every library function survives extreme arguments, and other scripts still run', (t) => {
  const engine = new ScriptEngine();
  const listing = `local names = {}
    for name, value in pairs(_G) do
      if type(value) == 'function' then names[#names + 1] = name end
      for field, inner in pairs(type(value) == 'table' and name ~= '_G' and value or {}) do
        if type(inner) == 'function' then names[#names + 1] = name .. '.' .. field end
      end
    end
    return names`;
  const names = [...treeOf(run(engine, listing))].sort();
  t.true(names.length > 100 && names.includes('unpack') && names.includes('struct.pack'));
  const prng = new Prng(SEED);
  for (const name of names) {
    for (let call = 0; call < CALLS_PER_FUNCTION; call++) {
      const kindAt = (at: number) =>
        prng.pick(
          at === 0
            ? [STRINGS, STRINGS, TABLES, TABLES, NUMBERS, OTHERS]
            : [NUMBERS, NUMBERS, NUMBERS, STRINGS, STRINGS, TABLES, OTHERS],
        );
      const args = Array.from({ length: prng.between(1, 4) }, (_, at) => prng.pick(kindAt(at)));
      const code = `local result = ${name}(${args.join(', ')})`;
      // Some functions do their work only when their result is called.
      t.notRegex(
        run(engine, `${HELPERS} ${code} return type(result) == 'function' and result() or result`),
        CRASHED,
        code,
      );
    }
    t.is(run(engine, HEALTH_CHECK), ':20100\r\n', `after ${name}`);
  }
});

test('unpack refuses or serves every range of extreme bounds', (t) => {
  const engine = new ScriptEngine();
  for (const first of [...NUMBERS, 'nil', "'-2147483648'"])
    for (const last of [...NUMBERS, 'nil'])
      t.regex(
        run(engine, `return select('#', unpack({1}, ${first}, ${last}))`),
        /^:|too many results/,
        `${first}, ${last}`,
      );
});

test('a variadic function with many parameters can be called without arguments', (t) => {
  const engine = new ScriptEngine();
  const parameters = Array.from({ length: 190 }, (_, at) => `p${at}`).join();
  const code = `local function wide(${parameters}, ...) return select('#', ...) + 1 end
    local threads, sum = {}, 0
    for i = 1, 300 do threads[i] = coroutine.wrap(wide) sum = sum + threads[i]() end
    return sum`;
  t.is(run(engine, code), ':300\r\n');
  t.is(run(engine, HEALTH_CHECK), ':20100\r\n');
});

test('bytecode is not accepted as a script', (t) => {
  const engine = new ScriptEngine();
  const bytecode = treeOf(run(engine, 'return string.dump(function() return 1 end)'));
  t.regex(run(engine, `${bytecode}`), /^-ERR Error compiling script/);
});

test('a pattern that would exhaust the C stack is refused', (t) => {
  t.regex(run(new ScriptEngine(), "return (''):find(('.-'):rep(300000))"), /pattern too complex/);
});
