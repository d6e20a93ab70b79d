import test from 'ava';
import { nodeStart } from '../../scripts/harness/processes/node-start.js';
import { runProgram } from './processes.js';

const ENTRIES = 200_000;
/** Prints how much memory the system has given for each byte of entries. */
const FILL = `
  const { EntryTable } = await import(process.argv[1]);
  // From now on malloc takes such memory from its heap.
  Buffer.allocUnsafeSlow(8 * 1024 * 1024);
  gc();
  const before = process.memoryUsage.rss();
  const table = new EntryTable();
  for (let left = ${ENTRIES}; left > 0; left--) table.add({ partition: 0, db: 0, key: 'key' }, 0).replaceRecord(100).fill(1);
  gc();
  console.log((process.memoryUsage.rss() - before) / (table.memory.bytes + ${ENTRIES} * 64));
`;
const TABLE = new URL('../../cluster/storage/cache/entry-table.js', import.meta.url).href;

test("entries take no more memory where V8's code lies behind the heap of malloc", async (t) => {
  const { environment, flags } = nodeStart();
  const settings = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const node = [process.execPath, ...flags, '--expose-gc', '--input-type=module', '--eval', FILL, TABLE];
  // Without random addresses it does. Where that is not allowed, it may or may not.
  const fixed = 'setarch -R true && exec setarch -R "$@"; exec "$@"';
  const { output } = await runProgram('env', [...settings, 'sh', '-c', fixed, 'sh', ...node]);
  t.true(Number(output) > 0.5 && Number(output) < 1.3, output);
});
