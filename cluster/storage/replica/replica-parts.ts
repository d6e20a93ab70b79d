/** Constructs the components of a replica. */

import type { Clock } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Partition } from '../../ring/slots.js';
import { DataSize } from '../cache/data-size.js';
import { KeyPrefetcher } from '../cache/key-prefetcher.js';
import { ObjectCache } from '../cache/object-cache.js';
import type { RecordObserver } from '../cache/record-observer.js';
import { Space } from '../cache/space.js';
import { CollectionCounts } from '../counts/collection-counts.js';
import { ExpiryIndex } from '../counts/expiry-index.js';
import { ExpiryStats } from '../counts/expiry-stats.js';
import { KeyCounts } from '../counts/key-counts.js';
import { SavedCounts } from '../counts/saved-counts.js';
import { Watermarks } from '../counts/watermarks.js';
import type { Identity } from '../disk/identity.js';
import { Journal } from '../journal/journal.js';
import { JOURNAL_SHARE_MAX } from '../journal/limits.js';
import { RecoveredEntries } from '../journal/recovered-entries.js';
import type { RecoveredRows } from '../journal/recovered-rows.js';
import { WriteQueue } from '../journal/write-queue.js';
import { BulkWriteStore } from './bulk-write-store.js';
import { Elements } from './elements.js';
import { EndOfTick } from './end-of-tick.js';
import { FilterRebuilder } from './filter-rebuilder.js';
import { KeyLoader } from './key-loader.js';
import { RecordWriter } from './record-writer.js';
import { ReplicaScans } from './replica-scans.js';
import { StoreDamage } from './store-damage.js';
import { WarmUp } from './warm-up.js';
import { WriteHealth } from './write-health.js';

export type ReplicaWorld = Pick<World, 'clock' | 'timers' | 'random' | 'latencies' | 'log'>;

export interface ReplicaOptions {
  readonly partitionCount: number;
  /** Memory limit for the cache and write buffer, including keys and overhead. */
  readonly memoryBytesMax: number;
  readonly flushPeriodMs: number;
  /** Hash key that keeps clients from choosing colliding keys. */
  readonly secret: string;
  /** Clock that decides when expired values are permanently dropped. Defaults to `world.clock`. */
  readonly expiryClock?: Clock;
  /** An upper bound of the write counters that are stored. Without it, flushes do not remove damaged rows. */
  readonly highestCounter?: () => number;
  /** Whether store reads of the partition are blocked (see `GatedStore`). Defaults to never. */
  readonly isGated?: (partition: Partition) => boolean;
}

export type ReplicaParts = Readonly<ReturnType<typeof assembleReplica>>;

export function assembleReplica(
  world: ReplicaWorld,
  disk: Store,
  identity: Identity,
  options: ReplicaOptions,
  recoveredRows: RecoveredRows,
  observer: RecordObserver,
) {
  const { partitionCount, memoryBytesMax, secret, expiryClock = world.clock } = options;
  const { isGated = () => false, highestCounter = () => Number.POSITIVE_INFINITY } = options;
  const store = new BulkWriteStore(world, disk);
  const cache = new ObjectCache(partitionCount, memoryBytesMax, secret);
  const prefetcher = new KeyPrefetcher(cache.table, cache.index, cache.next, observer);
  const watermarks = new Watermarks();
  const counts = new KeyCounts(partitionCount);
  const collections = new CollectionCounts(partitionCount, secret);
  const size = new DataSize(partitionCount);
  const space = new Space(cache, size, world.random);
  const savedCounts = new SavedCounts(world, store, counts, watermarks, partitionCount);
  const damage = new StoreDamage(world, store, watermarks, highestCounter);
  const filterRebuilder = new FilterRebuilder(world, store, cache, damage, partitionCount);
  const expiry = new ExpiryStats(
    world.clock,
    (db) => cache.entriesOf(db),
    (db, record) => watermarks.isFlushed(db, record),
  );
  const { journal, recovered, queue } = assembleJournal(world, disk, cache, options, recoveredRows);
  const restore = (partition: Partition) => recovered.restorePartition(partition);
  const sorted = (partition: Partition) => cache.elements.prepare(partition, world.timers);
  const scans = new ReplicaScans(store, world, cache, queue, watermarks, damage, restore);
  const state = { identity, store, cache, watermarks, counts, collections, size, space, expiry, journal, queue };
  const writer = new RecordWriter({ ...state, clock: expiryClock, observer });
  const endOfTick = new EndOfTick(world.timers);
  const health = new WriteHealth({ ...state, endOfTick, writer });
  const loader = new KeyLoader(
    world,
    store,
    cache,
    endOfTick,
    (entry, write) => writer.applyHeld(entry, write),
    watermarks,
    damage,
    () => identity.requireNewEpoch(),
    () => void health.onMissedWrite(),
  );
  const elements = new Elements({
    store,
    cache,
    watermarks,
    collections,
    damage,
    restore,
    whenRestored: (partition) => recovered.whenRestored(partition)?.then(() => sorted(partition)) ?? sorted(partition),
  });
  const expiries = new ExpiryIndex(store, world.timers);
  const warmUp = new WarmUp(
    world,
    store,
    cache,
    counts,
    size,
    queue,
    elements.counting(observer),
    watermarks,
    expiries,
    damage,
    partitionCount,
    isGated,
    recoveredRows.isEmpty,
  );
  const background = { savedCounts, damage, filterRebuilder, recovered, expiries, warmUp };
  return { ...state, ...background, expiryClock, prefetcher, scans, writer, endOfTick, health, loader, elements };
}

/** The journal calls back into the other two, but not during construction. */
function assembleJournal(
  world: ReplicaWorld,
  disk: Store,
  cache: ObjectCache,
  { partitionCount, flushPeriodMs }: ReplicaOptions,
  rows: RecoveredRows,
) {
  const journal: Journal = new Journal(
    cache.table,
    partitionCount,
    // Without a disk, a journal would only keep replaced values in the store until the next checkpoint.
    () => (disk.diskSpace.memory === undefined ? cache.bytesMax * JOURNAL_SHARE_MAX : 0),
    world.clock.monotonicUs(),
    {
      checkpointed: (entry) => queue.checkpointed(entry),
      restore: (partition) => recovered.restorePartition(partition),
    },
    rows,
  );
  const recovered = new RecoveredEntries(world, rows, cache, journal);
  const queue = new WriteQueue(world, disk, cache, journal, flushPeriodMs);
  return { journal, recovered, queue };
}
