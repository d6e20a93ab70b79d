/** What becomes of the rows that a node has set aside: they are merged back, or the copy of another node takes their place. */
import type { Governor } from '../../background/governor.js';
import { mergeRow } from '../../background/replica-calls.js';
import { pagesOf } from '../../background/store-pages.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import { partitionRange, STORAGE_KIND, storedAddress } from '../../storage/disk/layout.js';
import { writeRows } from '../../storage/disk/store-calls.js';
import { readRow } from '../../storage/replica/partition-scan.js';
import { LOG, type Replica } from '../../storage/replica/replica.js';
import { objectAlone } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { pullPartition } from '../pull.js';
import { ASIDE_ROWS, SETTLED_A_UNIT } from './limits.js';

export interface AsideParts {
  readonly world: Pick<World, 'log'>;
  /** All that the node has. */
  readonly store: Store;
  readonly replica: Replica;
  readonly keyspaces: Keyspaces;
  readonly governor: Governor;
}

export class AsideRows {
  readonly totals = { fetched: 0, mergedBack: 0, thrownAway: 0 };

  constructor(
    private readonly parts: AsideParts,
    private readonly isStopped: () => boolean,
  ) {}

  /** Merges the source's copy of these keys into the own one. */
  fetch(source: Peer, partition: Partition, n: number): Promise<boolean> {
    const { governor, keyspaces } = this.parts;
    return pullPartition(source, partition, async (rows) => {
      if (!(await governor.admit('transfer', rows.length)) || this.isStopped()) return false;
      const wanted = rows.filter(({ address }) => keyspaces.ofRow(address).n === n);
      const merged = await Promise.all(
        wanted.map(({ address, object }) => mergeRow(this.parts.replica, address, object, LOG)),
      );
      this.totals.fetched += wanted.length;
      return merged.every((isStored) => isStored);
    });
  }

  /** Removes the rows from the store, and merges them into the own copy if they hold. Rejects with `StoreError`. */
  async empty(partition: Partition, n: number, what: 'merge back' | 'throw away'): Promise<boolean> {
    const { governor, keyspaces, replica, store, world } = this.parts;
    for await (const rows of pagesOf(store, partitionRange(STORAGE_KIND.aside, partition), ASIDE_ROWS)) {
      const units = Math.ceil(rows.length / SETTLED_A_UNIT);
      if (!(await governor.admit('transfer', units)) || this.isStopped()) return false;
      const mine = rows.filter(({ key }) => keyspaces.ofRow(storedAddress(key)).n === n);
      if (what === 'merge back') {
        const kept = await Promise.all(
          mine.map((row) => {
            const read = readRow(row, world.log);
            return read === undefined || mergeRow(replica, read.address, objectAlone(read.record), LOG);
          }),
        );
        if (!kept.every((isStored) => isStored)) return false;
      }
      await writeRows(
        store,
        mine.map(({ key }) => ({ key, value: undefined })),
        false,
      );
      this.totals[what === 'merge back' ? 'mergedBack' : 'thrownAway'] += mine.length;
    }
    return true;
  }
}
