import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { assertWritable, makeDirectory } from '../../../../server/config/make-directory.js';

test('a data directory owned by another user is reported with both users and a fix', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-owner-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const lock = join(dir, 'LOCK');
  const paths = [dir, lock];
  t.notThrows(() => assertWritable(paths, (path) => path === dir), 'a new directory has no files yet');
  writeFileSync(lock, '');
  t.notThrows(() => assertWritable(paths));
  const error = t.throws(() => assertWritable(paths, (path) => path === dir));
  t.true(error?.message.startsWith(`${lock} belongs to user ${process.getuid?.()}, `), error?.message);
  t.regex(error?.message ?? '', /runs as user \d+.*chown -R/);
});

test('another node may create the parent of the data directory at the same moment', (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'cartwheel-parent-'));
  t.teardown(() => rmSync(parent, { recursive: true }));
  makeDirectory(join(parent, 'data'), 'dir', (dir) => dir !== parent && existsSync(dir));
  t.true(existsSync(join(parent, 'data')));
});
