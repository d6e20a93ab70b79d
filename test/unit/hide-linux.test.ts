import { execFileSync } from 'node:child_process';
import test from 'ava';

const GUARD = new URL('../hide-linux.js', import.meta.url).href;
const DENIED = [
  "fs.readFileSync('/proc/self/stat')",
  "fs.promises.readdir('/proc/self/fd')",
  "fs.openSync('/dev/full', 'r')",
  "child_process.spawnSync('/usr/bin/true')",
  "net.createServer().unref().listen(0, '127.0.0.2')",
  "net.createServer().unref().listen({ host: '127.1.0.1', port: 0 })",
];
const ALLOWED = [
  "fs.readFileSync('/dev/null')",
  "child_process.execFileSync('/bin/sh', ['-c', ':'])",
  "net.createServer().unref().listen(0, '127.0.0.1')",
];

test('a process of npm test is denied what only Linux has', (t) => {
  const script = `for (const call of process.argv.slice(1)) {
    try { eval(call); } catch ({ message }) { console.log(message.includes('system.test') ? call : message); }
  }`;
  const output = execFileSync(process.execPath, ['--import', GUARD, '-e', script, ...DENIED, ...ALLOWED]);
  t.deepEqual(String(output).trim().split('\n'), DENIED);
});
