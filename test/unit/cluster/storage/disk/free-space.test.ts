import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import test from 'ava';
import { spaceOf } from '../../../../../cluster/storage/disk/node-free-space.js';

/** As on some network and virtual disks: it is best to read 1 MiB at a time, and blocks are shorter. */
const STATS = { bsize: 2 ** 20, blocks: 1000, bavail: 100 };

test('free space is counted in blocks, not in what is best to read at a time', async (t) => {
  const block = Number(execFileSync('stat', ['-f', '-c', '%S', tmpdir()], { encoding: 'utf8' }));
  t.true(block > 0 && block < STATS.bsize);
  const space = spaceOf(tmpdir(), () => Promise.resolve(STATS));
  t.deepEqual(await space(), { freeBytes: 100 * block, allBytes: 1000 * block });
});

test('a Node.js that tells the length of a block is believed', async (t) => {
  const space = spaceOf(tmpdir(), () => Promise.resolve({ ...STATS, frsize: 512 }));
  t.deepEqual(await space(), { freeBytes: 100 * 512, allBytes: 1000 * 512 });
});

test('where nothing tells the length of a block, it counts as what is best to read at a time', async (t) => {
  const space = spaceOf('/no such folder', () => Promise.resolve(STATS));
  t.deepEqual(await space(), { freeBytes: 100 * 2 ** 20, allBytes: 1000 * 2 ** 20 });
});

test('the free space of a folder is what df says', async (t) => {
  const [, line = ''] = execFileSync('df', ['-P', '-k', tmpdir()], { encoding: 'utf8' }).split('\n');
  const { allBytes } = await spaceOf(tmpdir())();
  t.is(allBytes / 1024, Number(line.split(/\s+/)[1]));
});
