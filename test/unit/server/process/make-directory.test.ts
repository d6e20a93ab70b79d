import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { assertWritable } from '../../../../server/process/make-directory.js';

test('a data folder that belongs to another user is named, with both users and what to do', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-owner-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const lock = join(folder, 'LOCK');
  const paths = [folder, lock];
  t.notThrows(() => assertWritable(paths, (path) => path === folder), 'a new folder has no files yet');
  writeFileSync(lock, '');
  t.notThrows(() => assertWritable(paths));
  const error = t.throws(() => assertWritable(paths, (path) => path === folder));
  t.true(error?.message.startsWith(`${lock} belongs to user ${process.getuid?.()}, `), error?.message);
  t.regex(error?.message ?? '', /runs as user \d+.*chown -R/);
});
