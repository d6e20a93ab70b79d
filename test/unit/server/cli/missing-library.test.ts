import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { npmPrefixArgs } from '../../../../server/cli/missing-library.js';

test('a missing library is installed beside the program, in its project or among the global packages', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-place-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  t.is(npmPrefixArgs(join(project, 'node_modules', 'cartwheel')), `--prefix ${project}`);
  t.is(npmPrefixArgs(join(folder, 'lib', 'node_modules', 'cartwheel')), `--global --prefix ${folder}`);
});
