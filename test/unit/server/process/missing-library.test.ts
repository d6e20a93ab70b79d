import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { npmPrefixArgs } from '../../../../server/process/missing-library.js';

test("the npm prefix for a missing library matches Cartwheel's local or global installation", (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-place-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const project = join(dir, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  t.is(npmPrefixArgs(join(project, 'node_modules', 'cartwheel')), `--prefix ${project}`);
  t.is(npmPrefixArgs(join(dir, 'lib', 'node_modules', 'cartwheel')), `--global --prefix ${dir}`);
});
