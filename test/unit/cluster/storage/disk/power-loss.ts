/** Simulates power loss on real directories: each file keeps its synced bytes and a random prefix of the rest. */
import assert from 'node:assert';
import fs, { readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { RocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { snapshotDir } from './snapshot-dir.js';

/** Tracks the file syncs of this process. Syncs that RocksDB performs internally are not visible here. */
export class SyncedFiles {
  /** Synced length of each file, by path. */
  readonly #bytes = new Map<string, number>();
  /** Paths whose directory entries have been synced. */
  readonly #names = new Set<string>();
  /** The path that each file descriptor was last opened with. */
  readonly #paths = new Map<number, string>();

  static async watch(): Promise<SyncedFiles> {
    const files = new SyncedFiles();
    files.#watchOpens();
    const { fdatasync } = fs;
    fs.fdatasync = ((handle: number, done: fs.NoParamCallback) => {
      const markSynced = files.#beginSync(handle);
      fdatasync(handle, (error) => {
        if (error === null) markSynced();
        done(error);
      });
    }) as typeof fs.fdatasync;
    syncBuiltinESMExports();
    const probe = await open('/', 'r');
    const prototype = Object.getPrototypeOf(probe) as { sync: (this: { fd: number }) => Promise<void> };
    await probe.close();
    const { sync } = prototype;
    prototype.sync = async function (): Promise<void> {
      const markSynced = files.#beginSync(this.fd);
      await sync.call(this);
      markSynced();
    };
    const { syncLog } = RocksStore.prototype;
    RocksStore.prototype.syncLog = async function (): Promise<void> {
      await syncLog.call(this);
      files.markLogsSynced(this.dir);
    };
    return files;
  }

  /** Treats the current contents of the RocksDB write-ahead logs in `dir` as synced. */
  markLogsSynced(dir: string): void {
    for (const name of readdirSync(dir)) {
      if (!name.endsWith('.log')) continue;
      // RocksDB may have just removed the file.
      const size = statSync(join(dir, name), { throwIfNoEntry: false })?.size;
      if (size !== undefined) this.#bytes.set(join(dir, name), size);
    }
  }

  /** Copies a store directory as a process kill or power loss could leave it. `random` returns numbers in [0, 1). */
  copy(from: string, to: string, lost: 'process' | 'power', random: () => number): void {
    snapshotDir(from, to);
    for (const name of readdirSync(to, { recursive: true, encoding: 'utf8' }).sort()) {
      const isAppended = /\.(journal|values)$/.test(name);
      if (!isAppended && !name.endsWith('.log')) continue;
      const [path, target] = [join(from, name), join(to, name)];
      const isNameLost = random() < 0.3 && isAppended && !this.#names.has(path);
      // Fraction of the unsynced bytes that survives. Clamping makes "none" and "all" common.
      const kept = lost === 'process' ? 1 : Math.max(0, Math.min(1, random() * 2 - 0.5));
      if (lost === 'power' && isNameLost) {
        rmSync(target);
        continue;
      }
      const { size } = statSync(target);
      const synced = this.#bytes.get(path) ?? 0;
      const left = synced + Math.round((size - synced) * kept);
      truncateSync(target, left);
      // Bytes that survived a power loss count as synced in the copy.
      this.#bytes.set(target, lost === 'power' ? left : synced);
      if (lost === 'power' || this.#names.has(path)) this.#names.add(target);
    }
  }

  #watchOpens(): void {
    const [openWithCallback, openWithPromise] = [fs.open, fs.promises.open];
    fs.open = ((path: string, flags: string, done: (error: Error | null, handle: number) => void) => {
      openWithCallback(path, flags, (error, handle) => {
        if (error === null) this.#paths.set(handle, path);
        done(error, handle);
      });
    }) as typeof fs.open;
    fs.promises.open = async (path, ...options) => {
      const file = await openWithPromise(path, ...options);
      this.#paths.set(file.fd, String(path));
      return file;
    };
  }

  #beginSync(handle: number): () => void {
    const path = this.#paths.get(handle);
    assert(path !== undefined, 'a synced file was opened by a function that is not watched');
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
