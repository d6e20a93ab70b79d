/** Loss of power on real folders: of each file what was synced is left, and of the rest as much as chance will have. */
import fs, { readdirSync, readlinkSync, rmSync, statSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { RocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { snapshotFolder } from './snapshot-folder.js';

/** Takes note of all that this process syncs; RocksDB does not say what it syncs by itself. */
export class SyncedFiles {
  /** By path. */
  readonly #bytes = new Map<string, number>();
  /** Files whose names are on the disk. */
  readonly #names = new Set<string>();

  static async watch(): Promise<SyncedFiles> {
    const files = new SyncedFiles();
    const { fdatasync } = fs;
    fs.fdatasync = ((handle: number, done: fs.NoParamCallback) => {
      const note = files.#look(handle);
      fdatasync(handle, (error) => {
        if (error === null) note();
        done(error);
      });
    }) as typeof fs.fdatasync;
    syncBuiltinESMExports();
    const probe = await open('/', 'r');
    const prototype = Object.getPrototypeOf(probe) as { sync: (this: { fd: number }) => Promise<void> };
    await probe.close();
    const { sync } = prototype;
    prototype.sync = async function (): Promise<void> {
      const note = files.#look(this.fd);
      await sync.call(this);
      note();
    };
    const { syncLog } = RocksStore.prototype;
    RocksStore.prototype.syncLog = async function (): Promise<void> {
      await syncLog.call(this);
      files.logsAreSynced(this.dir);
    };
    return files;
  }

  /** What RocksDB in `dir` has in its log is synced now. */
  logsAreSynced(dir: string): void {
    for (const name of readdirSync(dir)) {
      if (!name.endsWith('.log')) continue;
      // RocksDB may just have removed it.
      const size = statSync(join(dir, name), { throwIfNoEntry: false })?.size;
      if (size !== undefined) this.#bytes.set(join(dir, name), size);
    }
  }

  /** Copies the folder of a store as a kill of the process, or a loss of power, may leave it. `chance` gives numbers from 0 up to 1. */
  copy(from: string, to: string, lost: 'process' | 'power', chance: () => number): void {
    snapshotFolder(from, to);
    for (const name of readdirSync(to, { recursive: true, encoding: 'utf8' }).sort()) {
      const isAppended = /\.(journal|values)$/.test(name);
      if (!isAppended && !name.endsWith('.log')) continue;
      const [path, target] = [join(from, name), join(to, name)];
      const isNameLost = chance() < 0.3 && isAppended && !this.#names.has(path);
      // Below 0 all that is not synced is lost, above 1 nothing.
      const kept = lost === 'process' ? 1 : Math.max(0, Math.min(1, chance() * 2 - 0.5));
      if (lost === 'power' && isNameLost) {
        rmSync(target);
        continue;
      }
      const { size } = statSync(target);
      const synced = this.#bytes.get(path) ?? 0;
      const left = synced + Math.round((size - synced) * kept);
      truncateSync(target, left);
      // What a loss of power has left is on the disk.
      this.#bytes.set(target, lost === 'power' ? left : synced);
      if (lost === 'power' || this.#names.has(path)) this.#names.add(target);
    }
  }

  #look(handle: number): () => void {
    const path = readlinkSync(`/proc/self/fd/${handle}`);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) {
      const names = readdirSync(path);
      return () => {
        for (const name of names) this.#names.add(join(path, name));
      };
    }
    const size = fs.fstatSync(handle).size;
    return () => this.#bytes.set(path, Math.max(size, this.#bytes.get(path) ?? 0));
  }
}
