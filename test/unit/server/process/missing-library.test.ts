import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { missingLibraryText, npmPrefixArgs } from '../../../../server/process/missing-library.js';

test("the npm prefix for a missing library matches Cartwheel's local or global installation", (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-place-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const project = join(dir, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  t.is(npmPrefixArgs(join(project, 'node_modules', 'cartwheel')), `--prefix ${project}`);
  t.is(npmPrefixArgs(join(dir, 'lib', 'node_modules', 'cartwheel')), `--global --prefix ${dir}`);
});

test('an old C++ library is explained in three lines', (t) => {
  const message = "/lib64/libstdc++.so.6: version `GLIBCXX_3.4.30' not found (required by rocksdb-js.node)";
  const text = missingLibraryText(Object.assign(new Error(message), { code: 'ERR_DLOPEN_FAILED' }));
  t.regex(text ?? '', /^.*GLIBCXX_3\.4\.30.*\n.*GCC 12.*\n.*--storage memory.*$/);
});

test("a file that the system's loader rejects leads to advice to reinstall", (t) => {
  const error = t.throws(() => process.dlopen({ exports: {} }, join(process.cwd(), 'package.json')));
  t.regex(missingLibraryText(error) ?? '', /cannot be loaded.*reinstall/s);
});

test('the error suggests npm ci in a clone without the library, and unrelated errors get no advice', (t) => {
  const text = missingLibraryText(new Error('Unable to locate rocksdb-js native binding'));
  t.regex(text ?? '', /npm ci .* --include=optional\n.*--storage memory/);
  t.is(missingLibraryText(new Error('out of memory')), undefined);
});
