import test from 'ava';
import { ScriptEngine } from '../../../../server/scripting/script-engine.js';
import { warmUpLua } from '../../../../server/scripting/warm-up.js';

test('the warm-up script runs to its end', (t) => {
  t.is(warmUpLua(new ScriptEngine()), '*1\r\n:1\r\n');
});
