import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** Makes file writes report ENOSPC even though the data is written. Returns a function that removes the fault. */
export function failingWrites(): () => void {
  const { write: original, writeSync } = fs;
  const fail = (...args: unknown[]): void => {
    const done = args.pop() as (error: Error) => void;
    const write = original as (...args: unknown[]) => void;
    write(...args, () => done(new Error('ENOSPC: no space left on device, write')));
  };
  fs.write = fail as typeof fs.write;
  fs.writeSync = ((...args: Parameters<typeof writeSync>): number => {
    writeSync(...args);
    throw new Error('ENOSPC: no space left on device, write');
  }) as typeof writeSync;
  syncBuiltinESMExports();
  return () => {
    fs.write = original;
    fs.writeSync = writeSync;
    syncBuiltinESMExports();
  };
}

/** Makes `fdatasync` fail with EIO. Returns a function that removes the fault. */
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
