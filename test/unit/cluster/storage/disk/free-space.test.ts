import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import test from 'ava';
import { spaceOf } from '../../../../../cluster/storage/disk/node-free-space.js';

/** As on some network and virtual disks: the preferred I/O size (`bsize`) is 1 MiB, larger than the block size. */
const STATS = { bsize: 2 ** 20, blocks: 1000, bavail: 100 };

test('free space uses frsize if Node.js reports it', async (t) => {
  const space = spaceOf(tmpdir(), () => Promise.resolve({ ...STATS, frsize: 512 }));
  t.deepEqual(await space(), { freeBytes: 100 * 512, allBytes: 1000 * 512 });
});

test('free space falls back to the preferred I/O size if the block size is unknown', async (t) => {
  const space = spaceOf('/no such folder', () => Promise.resolve(STATS));
  t.deepEqual(await space(), { freeBytes: 100 * 2 ** 20, allBytes: 1000 * 2 ** 20 });
});

test('the reported disk size matches df', async (t) => {
  const [, line = ''] = execFileSync('df', ['-P', '-k', tmpdir()], { encoding: 'utf8' }).split('\n');
  const { allBytes } = await spaceOf(tmpdir())();
  t.is(allBytes / 1024, Number(line.split(/\s+/)[1]));
});
