/** Fuzzes the Lua libraries through a real node, where slow calls pause or move to a worker thread. */
import test from 'ava';
import { openClient } from '../../scripts/harness/processes/send-command.js';
import { encodeCommand } from '../../server/protocol/resp/encode-command.js';
import { TestCluster } from '../integration/processes.js';
import { byMode, SEED } from '../run-mode.js';
import { Prng } from '../simulation/world/prng.js';
import { CRASHED, extremeCall, HEALTH_CHECK, LIST_FUNCTIONS } from './lua-calls.js';

const CALLS_PER_FUNCTION = byMode(10, 200);

test('a node serves other scripts while every Lua library function is called with extreme arguments', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1, args: ['--lua-time-limit', '2000'] });
  t.teardown(() => cluster.close());
  const { port } = cluster.node(0);
  const [fuzzer, bystander] = [await openClient(port), await openClient(port)];
  t.teardown(() => {
    fuzzer.close();
    bystander.close();
  });
  const evaluate = (script: string) => fuzzer.callRaw(encodeCommand(['EVAL', script, '0']));
  const increment = encodeCommand(['EVAL', "return redis.call('INCR', KEYS[1])", '1', 'served']);
  const names = String(await evaluate(LIST_FUNCTIONS))
    .split(',')
    .sort();
  t.true(names.length > 100);
  const prng = new Prng(SEED);
  let served = 0;
  for (const name of names) {
    for (let count = 0; count < CALLS_PER_FUNCTION; count++) {
      const { call, script } = extremeCall(name, prng);
      const [reply, total] = await Promise.all([evaluate(script), bystander.callRaw(increment)]);
      if (reply instanceof Error) t.notRegex(reply.message, CRASHED, call);
      t.is(Number(total), ++served, call);
    }
    t.is(Number(await evaluate(HEALTH_CHECK)), 20100, `after ${name}`);
  }
});
