import type { ReplicaParts } from './replica-parts.js';

/** Statistics for INFO. Byte and entry counts are current values; event counts are totals since startup. */
export interface ReplicaStats {
  readonly entries: number;
  readonly bytes: number;
  readonly dirtyEntries: number;
  readonly dirtyBytes: number;
  readonly loadsInFlight: number;
  readonly heldBytes: number;
  readonly evictions: number;
  readonly loads: number;
  readonly batches: number;
  readonly batchedRows: number;
  readonly journalBytes: number;
  readonly storeFailures: number;
  readonly refusedWrites: number;
  /** Whether writes that need more disk space are rejected. */
  readonly isDiskShort: boolean;
  readonly warm: boolean;
}

export function statsOf({ cache, health, journal, loader, queue, warmUp }: ReplicaParts): ReplicaStats {
  return {
    entries: cache.entries,
    bytes: cache.bytes,
    dirtyEntries: queue.dirtyEntries,
    dirtyBytes: queue.dirtyBytes,
    loadsInFlight: loader.loadsInFlight,
    heldBytes: loader.heldBytes,
    evictions: cache.evictions,
    loads: loader.loads,
    batches: queue.batches,
    batchedRows: queue.rows,
    journalBytes: journal.rowBytes,
    storeFailures: queue.failures,
    refusedWrites: health.refusedWrites,
    isDiskShort: health.isDiskShort,
    warm: warmUp.warm,
  };
}
