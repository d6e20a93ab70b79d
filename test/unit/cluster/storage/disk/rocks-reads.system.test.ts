import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';

const STORE = new URL('../../../../../cluster/storage/disk/rocks-store.js', import.meta.url);
const CALLS = new URL('./store-contract.js', import.meta.url);
/** Each kind of read uses its own table blocks, so that none finds them cached. */
const SCRIPT = `
  import { openRocksStore } from '${STORE}';
  import { read, write } from '${CALLS}';
  const key = (i) => Buffer.from(String(1000 + i));
  const row = (i) => ({ key: key(i), value: Buffer.alloc(2000, i) });
  const store = await openRocksStore(process.argv[1]);
  await write(store, Array.from({ length: 1000 }, (_, i) => row(i)));
  await store.flush();
  await read(store, key(0));
  await Promise.all([read(store, key(100)), read(store, key(200))]);
  const scans = [store.scan(key(300), key(600)), store.scan(key(600), key(900), true)];
  await write(store, [row(400), row(500), row(700), { key: key(950) }]);
  for (const scan of scans) await scan.next(1000).finally(scan.close);
  await store.close();
  console.log(process.pid);`;

test('the main thread reads no table file for scans, point reads or writes', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-reads-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const program = [process.execPath, '--input-type=module', '-e', SCRIPT, dir];
  const { status, stdout, stderr } = spawnSync('strace', ['-fy', '-e', 'trace=pread64,readahead', ...program], {
    encoding: 'utf8',
    timeout: 120_000,
  });
  t.is(status, 0, stderr);
  const readers = [...stderr.matchAll(/\[pid +(\d+)\] \w+\(\d+<[^>]*\.sst>/g)].map(([, thread]) => thread);
  t.not(readers.length, 0);
  t.false(readers.includes(stdout.trim()));
});
