import fs from 'node:fs';
import { open } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import test from 'ava';
import { syncDir, syncDirBlocking, syncPath } from '../../../../cluster/storage/disk/node-sync.js';

const dir = tmpdir();
// The top-level await gives this file its own process.
const handle = await open(dir);
await handle.close();
const handles: { sync(): Promise<void> } = Object.getPrototypeOf(handle);

for (const [code, isIgnored] of [
  ['EINVAL', true],
  ['EBADF', true],
  ['EIO', false],
] as const) {
  test.serial(`the sync of a directory ${isIgnored ? 'ignores' : 'reports'} ${code}`, async (t) => {
    const error = Object.assign(new Error(code), { code });
    const [{ fsyncSync }, { sync }] = [fs, handles];
    t.teardown(() => {
      fs.fsyncSync = fsyncSync;
      handles.sync = sync;
      syncBuiltinESMExports();
    });
    fs.fsyncSync = () => {
      throw error;
    };
    handles.sync = () => Promise.reject(error);
    syncBuiltinESMExports();
    for (const run of [() => syncDir(dir), async () => syncDirBlocking(dir)])
      await (isIgnored ? t.notThrowsAsync(run) : t.throwsAsync(run, { code }));
    await t.throwsAsync(syncPath(dir), { code });
  });
}
