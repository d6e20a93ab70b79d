import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** What the file system is told to write fails, though it is there, until the function that this gives is called. */
export function failingWrites(): () => void {
  const { write: original, writeSync } = fs;
  const fail = (...given: unknown[]): void => {
    const done = given.pop() as (error: Error) => void;
    const write = original as (...given: unknown[]) => void;
    write(...given, () => done(new Error('ENOSPC: no space left on device, write')));
  };
  fs.write = fail as typeof fs.write;
  fs.writeSync = ((...given: Parameters<typeof writeSync>): number => {
    writeSync(...given);
    throw new Error('ENOSPC: no space left on device, write');
  }) as typeof writeSync;
  syncBuiltinESMExports();
  return () => {
    fs.write = original;
    fs.writeSync = writeSync;
    syncBuiltinESMExports();
  };
}

/** No open file can be synced until the function that this gives is called. */
export function failingSyncs(): () => void {
  const { fdatasync: original } = fs;
  fs.fdatasync = ((_handle: number, done: fs.NoParamCallback) => {
    setImmediate(() => done(new Error('EIO: i/o error, fdatasync')));
  }) as typeof fs.fdatasync;
  syncBuiltinESMExports();
  return () => {
    fs.fdatasync = original;
    syncBuiltinESMExports();
  };
}
