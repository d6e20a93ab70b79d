import test from 'ava';
import { nodeStart } from '../../scripts/harness/processes/node-start.js';
import { runProgram } from './processes.js';

/** Enough to dwarf the growth of V8's own heap, which the RSS includes. */
const ENTRIES = 1_000_000;
/** A script that prints the RSS growth per byte of cache entries. */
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

test("cache entries use no extra memory when V8's code is mapped above the malloc heap", async (t) => {
  const { environment, flags } = nodeStart();
  const settings = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const node = [process.execPath, ...flags, '--expose-gc', '--input-type=module', '--eval', FILL, TABLE];
  // Disabling address randomisation forces that layout. If `setarch -R` is not permitted, the layout is random.
  const fixed = 'setarch -R true && exec setarch -R "$@"; exec "$@"';
  const { output } = await runProgram('env', [...settings, 'sh', '-c', fixed, 'sh', ...node]);
  t.true(Number(output) > 0.5 && Number(output) < 1.3, output);
});
