/**
 * Decides whether a fault may destroy data on a machine, so that a run never expects more than Cartwheel guarantees: a
 * write acknowledged by W replicas survives the loss of fewer than W copies, and no write survives the loss of its last
 * copy. The kinds of loss are:
 *
 * - `process`: data not yet passed to the store is lost (kill -9).
 * - `power`: data not yet fsynced is lost.
 * - `disk`: everything is lost, or everything since an older snapshot.
 *
 * A loss that the durability level protects against is always allowed. So are the first W - 1 losses of a run, which
 * expose writes that were acknowledged but not stored. After that, the simulator inspects all machines: every write
 * that is or may yet be acknowledged must have another copy that is as durable as its keyspace requires.
 *
 * A non-primary keeps its copy only until W primaries have the write. That copy therefore does not count if the victim
 * already has the write, because it may be about to be dropped.
 */
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import type { VersionedObject } from '../../../cluster/versioning/object.js';
import type { Cluster } from '../world/cluster.js';
import { viewOf } from '../world/disk-view.js';
import { EPOCH_MS, type Machine } from '../world/machine.js';
import type { Scheduler } from '../world/scheduler.js';
import { isCounterKey } from './counter-checker.js';
import type { History, Request } from './history.js';
import type { DotName, Ledger } from './ledger.js';

export type Loss = 'process' | 'power' | 'disk';

/** Write buffers are flushed at least once a second, so two nodes that crash this far apart lose different writes. */
const BUFFER_LOSS_SPACING_US = 2_500_000;
/** The spacing is longer if disks can fail, because flushes are then retried with backoff. */
const BUFFER_LOSS_SPACING_AFTER_DISK_US = 6_000_000;
/** A request that is unanswered for this long is assumed never to be acknowledged. */
const ACK_TIMEOUT_US = 10_000_000;

/** The part of a disk that survives each kind of loss. */
const SURVIVING_LEVEL = { process: 'rows', power: 'synced' } as const;

export interface LossDeps {
  readonly scheduler: Pick<Scheduler, 'nowUs'>;
  readonly cluster: Cluster;
  readonly history: History;
  readonly ledger: Ledger;
  readonly keys: readonly string[];
  readonly rows: readonly KeyspaceRow[];
  readonly rowOf: (key: string) => KeyspaceRow;
  /** Whether a node's downtime can exceed the tombstone grace period. */
  readonly hasShortGrace: boolean;
}

/** The copies of a key that would remain after a loss. */
interface CopiesLeft {
  /** Copies on the key's primaries and on the victim itself. */
  readonly permanent: readonly StoredRecord[];
  /** Copies on other nodes, which drop them after handoff. */
  readonly hinted: readonly StoredRecord[];
  /** The victim's record before the loss. Any write in it may have arrived by handoff. */
  readonly beforeLoss: StoredRecord;
}

type StoredRecord = Buffer | null | undefined;

export class Losses {
  /** Whether a fault may have destroyed data that a node had acknowledged. */
  memoryWasLost = false;
  /** Whether disks may fail for a while in this run. */
  disksFail = false;
  readonly #deps: LossDeps;
  readonly #wMin: number;
  #lastBufferLossUs = Number.NEGATIVE_INFINITY;
  #losses = 0;

  constructor(deps: LossDeps) {
    this.#deps = deps;
    this.#wMin = Math.min(...deps.rows.map(({ w }) => w));
  }

  /** Whether `machine` may suffer this loss now. If so, the loss is recorded as having happened. */
  mayLose(machine: Machine, loss: Loss): boolean {
    if (this.#isHarmless(loss)) return true;
    if (!this.#isTolerated(loss) && !this.#hasOtherCopies(machine, loss)) return false;
    // Process crashes do not add up, because they are spaced to lose different writes. Other losses can hit the same
    // write.
    if (loss !== 'process') this.#losses++;
    this.#lastBufferLossUs = this.#deps.scheduler.nowUs;
    this.memoryWasLost = true;
    return true;
  }

  /** Whether all nodes may be killed at once. */
  mayKillAll(): boolean {
    return this.#isHarmless('process');
  }

  /** Whether the durability of every keyspace protects against this kind of loss. */
  #isHarmless(loss: Loss): boolean {
    const { rows } = this.#deps;
    if (loss === 'process') return rows.every(({ durability }) => durability !== 'buffer');
    return loss === 'power' && rows.every(({ durability }) => durability === 'fsync');
  }

  #isTolerated(loss: Loss): boolean {
    const { rows } = this.#deps;
    const durabilities = new Set(rows.map(({ durability }) => durability));
    if (this.#losses > 0 && this.#losses + 1 >= this.#wMin) return false;
    if (loss === 'power' && rows.every(({ durability }) => durability.startsWith('fsync')) && this.#losses === 0)
      return true;
    if (this.#wMin < 2) return false;
    return !durabilities.has('buffer') || this.#isBufferLossSpaced();
  }

  #isBufferLossSpaced(): boolean {
    const spacingUs = this.disksFail ? BUFFER_LOSS_SPACING_AFTER_DISK_US : BUFFER_LOSS_SPACING_US;
    return this.#deps.scheduler.nowUs - this.#lastBufferLossUs > spacingUs;
  }

  /** Whether every write that must survive has a copy that this loss would not destroy. */
  #hasOtherCopies(machine: Machine, loss: Loss): boolean {
    const { keys, ledger } = this.#deps;
    const writes = this.#writesToKeep();
    const copies = this.#copiesAfter(machine, loss);
    for (const key of keys) {
      const kept = writes.get(key);
      if (kept === undefined) continue;
      const names = new Set<DotName>(ledger.excusedOf(key));
      const { permanent, hinted, beforeLoss } = copies(key);
      const namesIn = (record: StoredRecord): ReadonlySet<DotName> => ledger.historyOf(key, objectIn(record));
      const handedOff = namesIn(beforeLoss);
      for (const record of permanent) for (const name of namesIn(record)) names.add(name);
      for (const record of hinted) for (const name of namesIn(record)) if (!handedOff.has(name)) names.add(name);
      for (const request of kept) {
        const dots = request.dot === undefined ? ledger.dotsOf(request.id) : [request.dot];
        if (dots.length > 0 && !dots.some((name) => names.has(name))) return false;
      }
      if (isCounterKey(key)) {
        // The dot of an unanswered increment is unknown, so protect every dot minted since the oldest such request.
        const open = kept.filter(({ outcome }) => outcome === 'unknown').map(({ startedUs }) => startedUs);
        const since = open.length === 0 ? Number.POSITIVE_INFINITY : EPOCH_MS + Math.min(...open) / 1000;
        if (!ledger.mintedSince(key, since).every((name) => names.has(name))) return false;
      }
    }
    return true;
  }

  #writesToKeep(): Map<string, Request[]> {
    const writes = new Map<string, Request[]>();
    const sinceUs = this.#deps.scheduler.nowUs - ACK_TIMEOUT_US;
    for (const request of this.#deps.history.requests) {
      const { kind, outcome, key, startedUs } = request;
      if (kind === 'get' || outcome === 'refused' || (outcome === 'unknown' && startedUs < sinceUs)) continue;
      const ofKey = writes.get(key);
      if (ofKey === undefined) writes.set(key, [request]);
      else ofKey.push(request);
    }
    return writes;
  }

  /** Returns a function that lists the sufficiently durable copies of a key that would remain after the loss. */
  #copiesAfter(machine: Machine, loss: Loss): (key: string) => CopiesLeft {
    const { cluster, rowOf } = this.#deps;
    // With a short grace period, ignore nodes that are down or stopping. They may have to discard their data on
    // restart.
    const others = cluster.machines.filter(
      (each) => each !== machine && (each.node !== undefined || !this.#deps.hasShortGrace),
    );
    const views = others.map((each) => ({ each, rows: viewOf(each.disk), synced: viewOf(each.disk, 'synced') }));
    const before = viewOf(machine.disk);
    const own =
      loss === 'disk'
        ? undefined
        : { rows: viewOf(machine.disk, SURVIVING_LEVEL[loss]), synced: viewOf(machine.disk, 'synced') };
    return (key) => {
      const { durability, n } = rowOf(key);
      const level = durability.startsWith('fsync') ? 'synced' : 'rows';
      const permanent: StoredRecord[] = [own?.[level].get(key)];
      const hinted: StoredRecord[] = [];
      for (const { each, [level]: view } of views) {
        const copies = cluster.primariesOf(key, n, each).includes(each) ? permanent : hinted;
        copies.push(view.get(key));
        if (durability === 'buffer') copies.push(cluster.recordInMemory(each, key));
      }
      return { permanent, hinted, beforeLoss: before.get(key) };
    };
  }
}

function objectIn(record: StoredRecord): VersionedObject | undefined {
  if (record === undefined || record === null) return undefined;
  return decodeObject(Buffer.from(record.subarray(0, objectLength(record))));
}
