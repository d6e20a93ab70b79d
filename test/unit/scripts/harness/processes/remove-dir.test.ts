import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { removeDir } from '../../../../../scripts/harness/processes/remove-dir.js';

/** Creates files until killed, and recreates the directory if it is removed. */
const WRITER_SCRIPT = `
  const { mkdirSync, writeFileSync } = require('node:fs');
  for (let i = 0; ; i++) {
    try {
      mkdirSync(process.argv[1], { recursive: true });
      writeFileSync(process.argv[1] + '/' + i, '');
    } catch {}
    if (i === 100) console.log('some');
  }
`;

test('removeDir removes recursively and ignores a missing directory', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  mkdirSync(join(dir, 'a', 'b'), { recursive: true });
  writeFileSync(join(dir, 'a', 'b', 'file'), 'text');
  removeDir(dir);
  t.false(existsSync(dir));
  t.notThrows(() => removeDir(dir));
});

test('removeDir succeeds right after killing a process that was creating files there', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  const child = spawn(process.execPath, ['-e', WRITER_SCRIPT, dir], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  await once(child.stdout, 'data');
  child.kill('SIGKILL');
  removeDir(dir);
  await ended;
  t.false(existsSync(dir));
});
