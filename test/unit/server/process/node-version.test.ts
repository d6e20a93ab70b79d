import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { NODE_PROGRAM } from '../../../../scripts/harness/processes/node-start.js';
import { isSupportedNode } from '../../../../server/process/node-version.js';

test('the supported versions of Node.js are those that the package declares', (t) => {
  const major = Number(JSON.parse(readFileSync('package.json', 'utf8')).engines.node.replace('>=', ''));
  t.deepEqual([`v${major - 1}.99.0`, `v${major}.0.0`, 'v100.0.0'].map(isSupportedNode), [false, true, true]);
});

test('on an older Node.js, the program names the version that it needs, and creates no data', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-old-node-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const asOlder = "data:text/javascript,Object.defineProperty(process, 'version', { value: 'v24.1.0' })";
  const args = ['--import', asOlder, NODE_PROGRAM, '--dir', join(dir, 'data'), '--port', 'none'];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  t.is(stderr, 'cartwheel: Node.js 26 or later is required, but this is v24.1.0\n');
  t.is(status, 1);
  t.false(existsSync(join(dir, 'data')));
});
