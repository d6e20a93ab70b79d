import test from 'ava';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';
import { runProgram } from '../processes.js';
import { linkAndJoinByName, SLOW_DNS } from './slow-dns-scenario.js';

test('sites link, a node joins and the status tool answers although DNS is slow', async (t) => {
  const port = await linkAndJoinByName(t, []);
  const status = await runProgram(process.execPath, [
    ...SLOW_DNS,
    NODE_PROGRAM,
    'status',
    '-h',
    'first.test',
    '-p',
    port,
  ]);
  t.regex(status.output, /joiner\.test/, status.errorOutput);
});
