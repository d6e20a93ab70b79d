import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import test from 'ava';
import { spaceOf } from '../../../../../cluster/storage/disk/node-free-space.js';

/** As on some network and virtual disks: the preferred I/O size (`bsize`) is 1 MiB, larger than the block size. */
const STATS = { bsize: 2 ** 20, blocks: 1000, bavail: 100 };

test('free space uses the block size, not the preferred I/O size', async (t) => {
  const block = Number(execFileSync('stat', ['-f', '-c', '%S', tmpdir()], { encoding: 'utf8' }));
  t.true(block > 0 && block < STATS.bsize);
  const space = spaceOf(tmpdir(), () => Promise.resolve(STATS));
  t.deepEqual(await space(), { freeBytes: 100 * block, allBytes: 1000 * block });
});
