/** Detects from `INFO` that a target has lost keys which it had accepted. */
import { FatalCopyError } from './errors.js';

/** Commands by which another client removes or moves all keys of a database. */
const WIPES = /^cmdstat_(?:flushall|flushdb|swapdb):calls=(\d+)/gm;

export class TargetWatch {
  readonly #baselines = new Map<string, { readonly evicted: number; readonly wipes: number }>();

  /**
   * `info` has the sections replication, stats and commandstats of the master `server`. The first call sets its
   * baseline. Throws `FatalCopyError` if it evicts keys, and another error if a new full pass can repair the loss.
   */
  check(server: string, info: string): void {
    assertMaster(server, info);
    const evicted = Number(/^evicted_keys:(\d+)/m.exec(info)?.[1] ?? 0);
    const wipes = [...info.matchAll(WIPES)].reduce((sum, [, calls]) => sum + Number(calls), 0);
    const baseline = this.#baselines.get(server) ?? { evicted, wipes };
    this.#baselines.set(server, baseline);
    if (evicted > baseline.evicted) {
      throw new FatalCopyError(
        `the target ${server} has evicted ${evicted - baseline.evicted} keys: raise its maxmemory, and run again with --replace`,
      );
    }
    if (wipes !== baseline.wipes || evicted < baseline.evicted) {
      throw new Error(`another client has flushed or swapped a database of ${server}, or reset its statistics`);
    }
  }
}

/** A writable replica accepts writes too, but loses them at its next full sync. */
export function assertMaster(server: string, info: string): void {
  if (/^role:(?:slave|replica)/m.test(info)) throw new Error(`the target ${server} is a replica: name its master`);
}
