/** No script may crash the interpreter or damage its memory, whatever it passes to a library function. */

import test from 'ava';
import { ReplyBuffer } from '../../../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../../../server/protocol/resp/reply-memory.js';
import { sha1 } from '../../../../server/scripting/host-functions.js';
import { ScriptEngine } from '../../../../server/scripting/script-engine.js';
import { noRun, type ScriptHost } from '../../../../server/scripting/script-host.js';
import { treeOf } from '../../../commands/reply-tree.js';
import { CRASHED, extremeCall, HEALTH_CHECK, LIST_FUNCTIONS, NUMBERS } from '../../../fuzz/lua-calls.js';
import { longTest } from '../../../long-test.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';

const CALLS_PER_FUNCTION = byMode(60, 1500);
/** Replaces `lua-time-limit`. The engine checks it about once per thousand instructions. */
const CHECKS_MAX = 2000;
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

longTest('every library function survives extreme arguments, and other scripts still run', (t) => {
  const engine = new ScriptEngine();
  const names = [...treeOf(run(engine, LIST_FUNCTIONS))].sort();
  t.true(names.length > 100 && names.includes('unpack') && names.includes('struct.pack'));
  const prng = new Prng(SEED);
  for (const name of names) {
    for (let call = 0; call < CALLS_PER_FUNCTION; call++) {
      const { call: text, script } = extremeCall(String(name), prng);
      t.notRegex(run(engine, script), CRASHED, text);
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

test('positions and counts are clamped to 32 bits', (t) => {
  const engine = new ScriptEngine();
  for (const far of ['2^31', '2^40', '1/0']) {
    t.is(run(engine, `return ('abc'):sub(2, ${far})`), '$2\r\nbc\r\n');
    t.is(run(engine, `local t = {} table.insert(t, ${far}, 7) return t[2^31 - 1]`), ':7\r\n');
    t.regex(run(engine, `table.insert({}, -${far}, 7)`), /^-ERR too slow/);
  }
  t.is(run(engine, 'local t = {} table.insert(t, 0/0, 7) return t[0]'), ':7\r\n');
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
