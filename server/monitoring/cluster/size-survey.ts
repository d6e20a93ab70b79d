/**
 * Finds the largest keys in the partitions for which this node is leader. Runs only while the reports are being
 * queried. The first scan is as fast as the throttle allows, and later scans repeat with long pauses. Writes are
 * tracked in between.
 */
import { Pause } from '../../../cluster/background/pause.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { StoreError } from '../../../cluster/ports/store.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { Address, isElement, type RowCursor } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { collectionTypeOf, elementCount } from '../../../cluster/versioning/collection.js';
import { hasKind, soleValue } from '../../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import {
  RESCAN_PAUSE_MS_PER_UNIT,
  SCAN_UNITS,
  SURVEY_MS,
  SURVEY_POLL_MS,
  UNIT_BYTES,
  US_PER_MS,
  WRITTEN_BYTES_MIN,
  WRITTEN_KEYS_MAX,
  WRITTEN_SHORT_MAX,
} from './limits.js';
import type { ReadThrottle } from './row-tally.js';
import { SizeCache } from './size-cache.js';

/** How much of the keyspace a node's response covers. */
export interface Coverage {
  /** Number of partitions that the node is leader of and has scanned. */
  readonly partitions: number;
  /** Whether the node has scanned every partition it is leader of. */
  readonly isComplete: boolean;
}

/** One period of activity, from the first query until the idle timeout. */
interface Run {
  readonly pause: Pause;
  readonly scanned: Set<Partition>;
}

export class SizeSurvey {
  readonly sizes: SizeCache;
  readonly #node: ClusterNode;
  readonly #timers: Timers;
  /** Start time of each partition's last scan. The least recently scanned partition goes next, even across runs. */
  readonly #scanStartedUs: Float64Array;
  #written = new Map<string, Address>();
  #shortWrites = 0;
  #run: Run | undefined;
  #lastQueryUs = 0;
  #isClosed = false;

  constructor(node: ClusterNode, timers: Timers) {
    this.sizes = new SizeCache(node);
    this.#node = node;
    this.#timers = timers;
    this.#scanStartedUs = new Float64Array(node.routes.partitionCount);
  }

  /** Starts or extends the survey. Resolves once the keys written since the last query have been measured. */
  async query(): Promise<Coverage> {
    const { clock, leadership } = this.#node;
    this.#lastQueryUs = clock.monotonicUs();
    if (!this.#isClosed) this.#run ??= this.#start();
    const led = leadership.led();
    const partitions = led.filter((partition) => this.#run?.scanned.has(partition)).length;
    const written = [...this.#written.values()];
    this.#written = new Map();
    this.#shortWrites = 0;
    await Promise.all(written.map((address) => this.sizes.refresh(address)));
    return { partitions, isComplete: partitions === led.length };
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
  }

  #start(): Run {
    const run: Run = { pause: new Pause(this.#timers), scanned: new Set() };
    this.#node.replica.onKeyWritten('sizes', (row, _isSameVersion, record) => this.#onKeyWritten(row, record));
    void this.#scanLoop(run);
    void this.#countOutdated(run);
    void this.#stopWhenIdle(run);
    return run;
  }

  #stop(): void {
    this.#run?.pause.stop();
    this.#run = undefined;
    this.#node.replica.onKeyWritten('sizes', undefined);
    this.#written.clear();
  }

  async #stopWhenIdle({ pause }: Run): Promise<void> {
    for (let leftMs = SURVEY_MS; await pause.sleep(leftMs);) {
      leftMs = SURVEY_MS - (this.#node.clock.monotonicUs() - this.#lastQueryUs) / US_PER_MS;
      if (leftMs <= 0) this.#stop();
    }
  }

  /** HOT PATH while the survey is running. */
  #onKeyWritten(row: RowCursor, record: Buffer): void {
    const isCollection = hasKind(record, COLLECTION) || hasKind(record, LARGE);
    const isShort = !isCollection && record.length < WRITTEN_BYTES_MIN;
    if (isShort && this.#shortWrites++ >= WRITTEN_SHORT_MAX) return;
    if (this.#written.size >= WRITTEN_KEYS_MAX || isElement(row) || !this.#node.leadership.isLeader(row.partition))
      return;
    const small = soleValue(record, COLLECTION);
    // The size of a collection with rows or siblings cannot be estimated from this record.
    const canEstimate = !isCollection || small !== undefined;
    if (canEstimate && !this.sizes.largest.qualifies(estimateSize(record, small))) return;
    const address = new Address(row.partition, row.db, row.key);
    this.#written.set(address.name, address);
  }

  async #scanLoop(run: Run): Promise<void> {
    const { clock } = this.#node;
    let pausedUntilUs = 0;
    do {
      const led = this.#oldestFirst(run);
      // Scan newly acquired partitions, e.g. after a node failure, without waiting for the pause to end.
      const fresh = led.filter((partition) => !run.scanned.has(partition));
      for (const partition of fresh) await this.#scanPartition(run, partition);
      if (fresh.length > 0 || led.length === 0 || clock.monotonicUs() < pausedUntilUs) continue;
      const units = await this.#scanPartition(run, led[0]);
      pausedUntilUs = clock.monotonicUs() + units * RESCAN_PAUSE_MS_PER_UNIT * US_PER_MS;
    } while (await run.pause.sleep(SURVEY_POLL_MS));
  }

  /**
   * Returns the partitions for which this node is leader. All others lose their scanned status, because their writes
   * are not tracked.
   */
  #oldestFirst({ scanned }: Run): Partition[] {
    const { leadership, replica } = this.#node;
    const led = new Set(leadership.led().filter((partition) => replica.serves(partition)));
    for (const partition of scanned) if (!led.has(partition)) scanned.delete(partition);
    return [...led].sort((a, b) => this.#scanStartedUs[a] - this.#scanStartedUs[b]);
  }

  /** Resolves to the cost of the scan, in throttle units. */
  async #scanPartition(run: Run, partition: Partition): Promise<number> {
    if (run.pause.isStopped) return 0;
    this.#scanStartedUs[partition] = this.#node.clock.monotonicUs();
    const admit = this.#throttleFor(run);
    let units = 0;
    const throttle: ReadThrottle = (rows, bytes) => {
      units += unitsOf(rows, bytes);
      return admit(rows, bytes);
    };
    if (await ignoreStoreError(this.#scanRows(partition, throttle))) run.scanned.add(partition);
    return units;
  }

  /** Resolves to whether the scan completed. */
  async #scanRows(partition: Partition, throttle: ReadThrottle): Promise<boolean> {
    const headers: Address[] = [];
    let shouldContinue = await throttle(SCAN_UNITS, 0);
    if (!shouldContinue) return false;
    await this.#node.replica.scans.scanPartition(partition, async (rows) => {
      let bytes = 0;
      for (const { address, record } of rows) {
        bytes += record.length;
        if (!isElement(address) && this.sizes.recordScanned(address, record)) headers.push(address);
      }
      shouldContinue = await throttle(rows.length, bytes);
      // Element rows sort after all key rows, so stop at the first one.
      return shouldContinue && !rows.some(({ address }) => isElement(address));
    });
    for (const header of headers) {
      if (!shouldContinue) break;
      await this.sizes.count(header, throttle);
      shouldContinue = await throttle(1, 0);
    }
    return shouldContinue;
  }

  async #countOutdated(run: Run): Promise<void> {
    const { outdated } = this.sizes;
    while (await run.pause.sleep(SURVEY_POLL_MS)) {
      for (const address of [...outdated.values()]) {
        if (run.pause.isStopped) return;
        if (!this.sizes.isCounting(address)) await ignoreStoreError(this.sizes.count(address, this.#throttleFor(run)));
        outdated.delete(address.name);
      }
    }
  }

  #throttleFor({ pause }: Run): ReadThrottle {
    return async (rows, bytes) =>
      !pause.isStopped && (await this.#node.throttle.admit('survey', unitsOf(rows, bytes))) && !pause.isStopped;
  }
}

function unitsOf(rows: number, bytes: number): number {
  return Math.max(1, rows + Math.floor(bytes / UNIT_BYTES));
}

function estimateSize(record: Buffer, collection: Buffer | undefined) {
  if (collection === undefined) return { type: 'string', bytes: record.length, elements: null } as const;
  return { type: collectionTypeOf(collection), bytes: record.length, elements: elementCount(collection) };
}

/** Resolves to undefined on a `StoreError`. The read is retried later. */
async function ignoreStoreError<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}
