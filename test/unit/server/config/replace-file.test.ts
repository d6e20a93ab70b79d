import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { replaceFile } from '../../../../server/config/replace-file.js';

test('replaceFile preserves the file mode and leaves no temporary file', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-replace-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const path = join(dir, 'node.conf');
  writeFileSync(path, 'old', { mode: 0o640 });
  replaceFile(path, 'new é');
  t.is(readFileSync(path, 'utf8'), 'new é');
  t.is(statSync(path).mode & 0o777, 0o640);
  t.deepEqual(readdirSync(dir), ['node.conf']);
  t.throws(() => replaceFile(join(dir, 'nosuch'), ''), { code: 'ENOENT' });
});
