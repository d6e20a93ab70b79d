/**
 * A store that keeps what it has of some partitions to itself for a while: reads of their data wait until `letGo`, so that nobody sees
 * them, or puts something beside them, before it is known whether they still hold. All else goes by.
 */
import {
  type Room,
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import type { Partition } from '../../ring/slots.js';
import { STORAGE_KIND, storedPartition } from './layout.js';

type Got = (error: StoreError | undefined, value: Buffer | undefined) => void;

/** What waits for a partition. */
interface Waiting {
  readonly scans: WaitingScan[];
  readonly gets: { readonly key: Buffer; readonly done: Got }[];
}

export class HeldBackStore implements Store {
  readonly room: Room;
  readonly #inner: Store;
  readonly #held = new Map<Partition, Waiting>();

  constructor(inner: Store) {
    this.#inner = inner;
    this.room = inner.room;
  }

  /** To be called before anything asks for the partition. */
  hold(partition: Partition): void {
    this.#held.set(partition, { scans: [], gets: [] });
  }

  isHeld(partition: Partition): boolean {
    return this.#held.has(partition);
  }

  /** Whether somebody waits for a key: who writes needs to know what is there. */
  isWanted(partition: Partition): boolean {
    return (this.#held.get(partition)?.gets.length ?? 0) > 0;
  }

  get heldCount(): number {
    return this.#held.size;
  }

  /** First those for which somebody waits. */
  held(): readonly Partition[] {
    const held = [...this.#held.keys()];
    return held.sort((a, b) => Number(this.isWanted(b)) - Number(this.isWanted(a)));
  }

  /** Whoever waits for a key waits no more: it can't be read now. */
  refuse(partition: Partition, error: StoreError): void {
    for (const { done } of this.#held.get(partition)?.gets.splice(0) ?? []) done(error, undefined);
  }

  letGo(partition: Partition): void {
    const waiting = this.#held.get(partition);
    this.#held.delete(partition);
    // First: what is written from now on is not in their snapshots.
    for (const scan of waiting?.scans ?? []) scan.open();
    for (const { key, done } of waiting?.gets ?? []) this.#inner.get(key, done);
  }

  /** Whoever still waits does so in vain. */
  stop(): void {
    const held = [...this.#held.values()];
    this.#held.clear();
    const error = new StoreError('the node is stopping');
    for (const { scans, gets } of held) {
      for (const scan of scans) scan.fail(error);
      for (const { done } of gets) done(error, undefined);
    }
  }

  get(key: Buffer, done: Got): void {
    const waiting = this.#waitingFor(key);
    if (waiting === undefined) this.#inner.get(key, done);
    else waiting.gets.push({ key, done });
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    this.#inner.write(writes, sync, done);
  }

  /** One that begins in a partition ends in it too. Only a scan of everything begins in none, and sees what is held back. */
  scan(from: Buffer, to: Buffer, isBack?: boolean): StoreScan {
    const open = (): StoreScan => this.#inner.scan(from, to, isBack);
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
  #isOver = false;

  constructor(open: () => StoreScan) {
    this.#open = open;
    this.#opened = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    // Who asks for rows hears of it.
    this.#opened.catch(() => undefined);
  }

  open(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#resolve(this.#open());
  }

  fail(error: StoreError): void {
    this.#isOver = true;
    this.#reject(error);
  }

  async next(count: number): Promise<StoreRow[]> {
    return (await this.#opened).next(count);
  }

  async close(): Promise<void> {
    if (!this.#isOver) {
      this.#isOver = true;
      return;
    }
    const scan = await this.#opened.catch(() => undefined);
    await scan?.close();
  }
}
