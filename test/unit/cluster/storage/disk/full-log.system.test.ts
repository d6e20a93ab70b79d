/** Writes that RocksDB acknowledges before and after its write-ahead log runs out of space must survive a crash. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { smallDisk } from './small-disk.js';
import { read } from './store-contract.js';

const MODULE = fileURLToPath(new URL('../../../../../cluster/storage/disk/rocks-store.js', import.meta.url));
const DISK_MIB = 6;
const LIMIT_BLOCKS = 2048;
const VALUE_BYTES = 3000;

/** Writes until the store fails, frees space, retries, prints the acknowledged keys and kills itself. */
const SCRIPT = `
  import { execSync } from 'node:child_process';
  import { writeSync } from 'node:fs';
  const [module, dir, makeRoom, triesMax] = process.argv.slice(1);
  const { openRocksStore } = await import(module);
  const store = await openRocksStore(dir);
  const written = [];
  const write = (key) => new Promise((resolve) => {
    store.write([{ key: Buffer.from(key), value: Buffer.alloc(${VALUE_BYTES}, key) }], false, (error) => {
      if (error === undefined) written.push(key);
      resolve(error === undefined);
    });
  });
  for (let i = 0; await write('early ' + i); i++);
  await write('refused');
  execSync(makeRoom.replace('PID', process.pid));
  for (let i = 0; i < triesMax && !(await write('again')); i++) await new Promise((resolve) => setTimeout(resolve, 100));
  if (written.includes('again')) for (let i = 0; i < 20; i++) await write('late ' + i);
  writeSync(1, JSON.stringify(written));
  process.kill(process.pid, 'SIGKILL');
`;

/** Runs `SCRIPT`, asserts that all acknowledged keys survived, and returns them. */
async function writtenIn(
  t: ExecutionContext,
  dir: string,
  limit: string,
  freeSpace: string,
  triesMax: number,
): Promise<string[]> {
  const command = [process.execPath, '--input-type=module', '-e', SCRIPT, MODULE, dir, freeSpace, `${triesMax}`];
  const child = spawnSync('sh', ['-c', `${limit}; exec "$@"`, 'sh', ...command], { encoding: 'utf8' });
  t.is(child.signal, 'SIGKILL', child.stderr);
  const written = JSON.parse(child.stdout) as string[];
  t.true(written.length > 21);
  const store = await openRocksStore(dir);
  for (const key of written) t.deepEqual(await read(store, Buffer.from(key)), Buffer.alloc(VALUE_BYTES, key));
  await store.close();
  return written;
}

test('a store on a full disk rejects writes, and accepts them again once space is freed', async (t) => {
  const disk = smallDisk(t, DISK_MIB);
  const written = await writtenIn(t, join(disk, 'data'), 'true', `mount -o remount,size=100m ${disk}`, 600);
  t.true(written.includes('late 19'));
});

test('a store whose log fails for a reason other than a full disk rejects writes until a restart', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'cartwheel-full-'));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const freeSpace = 'prlimit --pid PID --fsize=unlimited';
  const written = await writtenIn(t, join(root, 'data'), `ulimit -S -f ${LIMIT_BLOCKS}`, freeSpace, 3);
  t.false(written.includes('again'));
});
