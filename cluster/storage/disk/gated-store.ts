/**
 * A store wrapper that blocks data reads of selected partitions until `release`. This keeps possibly stale rows from
 * being served or merged with new writes before they are validated. All other operations pass through.
 */
import {
  type DiskSpace,
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import { STORAGE_KIND, storedPartition } from './layout.js';

type GetCallback = (error: StoreError | undefined, value: Buffer | undefined) => void;

/** The reads blocked on one partition. */
interface Waiting {
  readonly scans: WaitingScan[];
  readonly gets: { readonly key: Buffer; readonly done: GetCallback }[];
}

export class GatedStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #inner: Store;
  readonly #held = new Map<Partition, Waiting>();

  constructor(inner: Store) {
    this.#inner = inner;
    this.diskSpace = inner.diskSpace;
  }

  /** Call before the first read of the partition. */
  hold(partition: Partition): void {
    this.#held.set(partition, { scans: [], gets: [] });
  }

  isHeld(partition: Partition): boolean {
    return this.#held.has(partition);
  }

  /** Whether a key read is blocked on the partition. Writes cause such reads too, since they need the current value. */
  hasWaiters(partition: Partition): boolean {
    return (this.#held.get(partition)?.gets.length ?? 0) > 0;
  }

  get heldCount(): number {
    return this.#held.size;
  }

  /** Returns the held partitions, those with blocked key reads first. */
  held(): readonly Partition[] {
    const held = [...this.#held.keys()];
    return held.sort((a, b) => Number(this.hasWaiters(b)) - Number(this.hasWaiters(a)));
  }

  /** Fails the partition's blocked key reads. The partition stays held. */
  failWaiters(partition: Partition, error: StoreError): void {
    for (const { done } of this.#held.get(partition)?.gets.splice(0) ?? []) done(error, undefined);
  }

  release(partition: Partition): void {
    const waiting = this.#held.get(partition);
    this.#held.delete(partition);
    // Open the scans first, so that their snapshots exclude writes triggered by the unblocked reads.
    for (const scan of waiting?.scans ?? []) scan.open();
    for (const { key, done } of waiting?.gets ?? []) this.#inner.get(key, done);
  }

  /** Fails all blocked reads. */
  stop(): void {
    const held = [...this.#held.values()];
    this.#held.clear();
    const error = new StoreError('the node is stopping');
    for (const { scans, gets } of held) {
      for (const scan of scans) scan.fail(error);
      for (const { done } of gets) done(error, undefined);
    }
  }

  get(key: Buffer, done: GetCallback): void {
    const waiting = this.#waitingFor(key);
    if (waiting === undefined) this.#inner.get(key, done);
    else waiting.gets.push({ key, done });
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    this.#inner.write(writes, sync, done);
  }

  /**
   * Checking `from` is enough, because a scan that starts in a partition also ends there. Only a full-store scan is not
   * blocked, and it sees held rows.
   */
  scan(from: Buffer, to: Buffer, isReverse?: boolean, skipsTombstones?: boolean): StoreScan {
    const open = (): StoreScan => this.#inner.scan(from, to, isReverse, skipsTombstones);
    const waiting = this.#waitingFor(from);
    if (waiting === undefined) return open();
    const scan = new WaitingScan(open);
    waiting.scans.push(scan);
    return scan;
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  #waitingFor(key: Buffer): Waiting | undefined {
    if (this.#held.size === 0 || key[0] !== STORAGE_KIND.data || key.length <= 2) return undefined;
    return this.#held.get(storedPartition(key));
  }
}

class WaitingScan implements StoreScan {
  readonly #open: () => StoreScan;
  readonly #opened: Promise<StoreScan>;
  #resolve: (scan: StoreScan) => void = () => undefined;
  #reject: (error: StoreError) => void = () => undefined;
  #isDone = false;

  constructor(open: () => StoreScan) {
    this.#open = open;
    this.#opened = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    // Avoid an unhandled rejection. Callers get the error from `next`.
    this.#opened.catch(() => undefined);
  }

  open(): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#resolve(this.#open());
  }

  fail(error: StoreError): void {
    this.#isDone = true;
    this.#reject(error);
  }

  async next(count: number, bytesMax?: number): Promise<StoreRow[]> {
    return (await this.#opened).next(count, bytesMax);
  }

  async close(): Promise<void> {
    if (!this.#isDone) {
      this.#isDone = true;
      return;
    }
    const scan = await this.#opened.catch(() => undefined);
    await scan?.close();
  }
}
