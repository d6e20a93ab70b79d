/** Resolves quarantined rows: merges them back if they are still valid, or replaces them with another node's data. */

import { mergeRow } from '../../background/replica-calls.js';
import { pagesOf } from '../../background/store-pages.js';
import type { Throttle } from '../../background/throttle.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import { recordError } from '../../storage/cache/record.js';
import { partitionRange, STORAGE_KIND, storedAddress } from '../../storage/disk/layout.js';
import { writeRows } from '../../storage/disk/store-calls.js';
import { LOG, type Replica } from '../../storage/replica/replica.js';
import { withoutTrailer } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { pullPartition, refillUnits } from '../pull.js';
import { QUARANTINE_BATCH_SIZE, QUARANTINED_PER_UNIT } from './limits.js';

export interface QuarantineDependencies {
  readonly world: Pick<World, 'log'>;
  /** The underlying store, including partitions that are hidden from the replica. */
  readonly store: Store;
  readonly replica: Replica;
  readonly keyspaces: Keyspaces;
  readonly throttle: Throttle;
}

export class QuarantinedRows {
  readonly totals = { fetched: 0, mergedBack: 0, thrownAway: 0 };

  constructor(
    private readonly deps: QuarantineDependencies,
    private readonly isStopped: () => boolean,
  ) {}

  /** Pulls the partition's keys with this N from `source`, and merges them into the local replica. */
  fetch(source: Peer, partition: Partition, n: number): Promise<boolean> {
    const { throttle, keyspaces } = this.deps;
    return pullPartition(source, partition, async (rows) => {
      if (!(await throttle.admit('transfer', refillUnits(rows))) || this.isStopped()) return false;
      const wanted = rows.filter(({ address }) => keyspaces.ofRow(address).n === n);
      const merged = await Promise.all(
        wanted.map(({ address, object }) => mergeRow(this.deps.replica, address, object, LOG)),
      );
      this.totals.fetched += wanted.length;
      return merged.every((isStored) => isStored);
    });
  }

  /**
   * Removes the quarantined rows with this N, first merging them into the local replica if `action` says so. Returns
   * whether it finished. Rejects with `StoreError`.
   */
  async drain(partition: Partition, n: number, action: 'merge back' | 'throw away'): Promise<boolean> {
    const { throttle, keyspaces, replica, store, world } = this.deps;
    for await (const rows of pagesOf(store, partitionRange(STORAGE_KIND.aside, partition), QUARANTINE_BATCH_SIZE)) {
      const units = Math.ceil(rows.length / QUARANTINED_PER_UNIT);
      if (!(await throttle.admit('transfer', units)) || this.isStopped()) return false;
      const mine = rows.filter(({ key }) => keyspaces.ofRow(storedAddress(key)).n === n);
      if (action === 'merge back') {
        const kept = await Promise.all(
          mine.map(({ key, value }) => {
            const fault = recordError(value);
            if (fault === undefined) return mergeRow(replica, storedAddress(key), withoutTrailer(value), LOG);
            world.log.error({ key: key.toString('hex'), fault }, 'a stored record is damaged');
            return true;
          }),
        );
        if (!kept.every((isStored) => isStored)) return false;
      }
      await writeRows(
        store,
        mine.map(({ key }) => ({ key, value: undefined })),
        false,
      );
      this.totals[action === 'merge back' ? 'mergedBack' : 'thrownAway'] += mine.length;
    }
    return true;
  }
}
