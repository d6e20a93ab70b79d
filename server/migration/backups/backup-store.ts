/** The places that hold scheduled backups. */
import { createReadStream } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Fill, writeNewFile } from '../import-export/new-file.js';

export interface BackupStore {
  /** Creates a file. Its name ends in `UNFINISHED` until all of it is stored. */
  write<T>(name: string, fill: Fill<T>): Promise<T>;
  /** Throws unless it has yielded all that the file contains. */
  read(name: string): AsyncIterable<Buffer>;
  list(): Promise<string[]>;
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
}

export function directoryStore(dir: string): BackupStore {
  return {
    write: (name, fill) => writeNewFile(join(dir, name), fill),
    read: (name) => createReadStream(join(dir, name)),
    list: () => readdir(dir),
    rename: (from, to) => rename(join(dir, from), join(dir, to)),
    remove: (name) => rm(join(dir, name), { force: true }),
  };
}
