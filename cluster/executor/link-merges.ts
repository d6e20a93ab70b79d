/** Merges rows from other sites between batches. A merge has no version check, so it never conflicts with a commit. */

import { addTo } from '../bytes/add-to.js';
import type { Failure } from '../failure.js';
import type { WriteDependencies } from '../quorum/dependencies.js';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';
import { replicate } from '../quorum/replicate.js';
import { finalRow, type Policy } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Partition } from '../ring/slots.js';
import { whenKnown } from '../storage/replica/when-known.js';
import type { LockTable } from './lock-table.js';

type Written = Promise<Failure | undefined>;

const POLICY: Policy = { merges: true, bulkDurability: 'log', isFromLink: true };

export class LinkMerges {
  /** Resolves when the partition's waiting merges have been applied locally. */
  readonly #queues = new Map<Partition, Promise<void>>();

  constructor(
    private readonly quorum: WriteDependencies,
    private readonly table: LockTable,
  ) {}

  /** The rows of a partition become visible together, and in call order. Resolves once W replicas have logged all. */
  async merge(rows: readonly FinalRow[]): Written {
    const byPartition = new Map<Partition, FinalRow[]>();
    for (const row of rows) addTo(byPartition, row.address.partition, row);
    const isReady = ({ address }: FinalRow): boolean =>
      (this.table.isEmpty || this.table.isFree(address.owner.name)) && this.quorum.replica.peek(address) !== undefined;
    const ready: FinalRow[] = [];
    const writes: Written[] = [];
    for (const [partition, part] of byPartition) {
      if (this.#queues.has(partition) || !part.every(isReady)) writes.push(this.#enqueue(partition, part));
      else {
        // A longer write would be split at an arbitrary row.
        if (ready.length + part.length > GROUP_ROWS_MAX) writes.push(this.#write(ready.splice(0)));
        for (const row of part) ready.push(row);
      }
    }
    return (await Promise.all([this.#write(ready), ...writes])).find(Boolean);
  }

  #enqueue(partition: Partition, rows: readonly FinalRow[]): Written {
    return new Promise((resolve) => {
      const applied = Promise.resolve(this.#queues.get(partition)).then(async () => {
        await this.#withLocks(rows, () => resolve(this.#write(rows)));
        if (this.#queues.get(partition) === applied) this.#queues.delete(partition);
      });
      this.#queues.set(partition, applied);
    });
  }

  /** Locks in name order, as batches do, which prevents deadlock. */
  async #withLocks(rows: readonly FinalRow[], use: () => void): Promise<void> {
    const addresses = rows.map(({ address }) => address);
    const names = [...new Set(addresses.map(({ owner }) => owner.name))].sort();
    for (const name of names) await new Promise<void>((granted) => this.table.lock(name, granted));
    await new Promise<void>((resolve) => whenKnown(this.quorum.replica, addresses, () => resolve(use())));
    for (const name of names) this.table.unlock(name);
  }

  #write(rows: readonly FinalRow[]): Written {
    const puts = rows.map(({ address, object }) => finalRow(address, object));
    return new Promise((resolve) => replicate(this.quorum, puts, POLICY, resolve));
  }
}
