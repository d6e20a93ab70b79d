import type { Failure } from '../../failure.js';
import type { LatencyRecorder } from '../../ports/latency.js';
import type { Store, StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { recordFault } from '../cache/record.js';
import {
  type HeldOperation,
  type HeldWrite,
  LOG,
  type LoadWaiter,
  STORED,
  type StoreAnswer,
} from '../cache/waiters.js';
import type { Watermarks } from '../counts/watermarks.js';
import { dataKey } from '../disk/layout.js';
import { FAILURE_LOG_PERIOD_US } from '../journal/limits.js';
import type { EndOfTurn } from './end-of-turn.js';
import { HELD_SHARE_MAX, LOADS_MAX } from './limits.js';

const TOO_MANY_LOADS: Failure = { code: 'Overloaded', reason: 'too many keys are being read from the store' };
const TOO_MUCH_HELD: Failure = {
  code: 'Overloaded',
  reason: 'too many writes wait for keys to be read from the store',
};

/**
 * Loads keys from the store into the cache. Operations on a key that is being read wait, and run in the order of
 * arrival.
 */
export class KeyLoader {
  loads = 0;
  loadsInFlight = 0;
  heldBytes = 0;

  readonly #world: Pick<World, 'clock' | 'log'>;
  readonly #store: Store;
  readonly #cache: ObjectCache;
  readonly #endOfTurn: EndOfTurn;
  readonly #apply: (entry: Entry, write: HeldWrite) => StoreAnswer;
  readonly #watermarks: Watermarks;
  readonly #lost: () => void;
  readonly #latency: LatencyRecorder;
  #loggedUs: number | undefined;
  #whenIdle: (() => void)[] = [];
  /** By the id of the entry: the operations that wait for its record, in order. */
  readonly #waiting = new Map<number, HeldOperation[]>();

  /** `apply` runs a waiting write on an entry that is loaded. `lost` hears that what the store had of a key is damaged, and replaced. */
  constructor(
    world: Pick<World, 'clock' | 'latencies' | 'log'>,
    store: Store,
    cache: ObjectCache,
    endOfTurn: EndOfTurn,
    apply: (entry: Entry, write: HeldWrite) => StoreAnswer,
    watermarks: Watermarks,
    lost: () => void,
  ) {
    this.#lost = lost;
    this.#world = world;
    this.#store = store;
    this.#cache = cache;
    this.#endOfTurn = endOfTurn;
    this.#apply = apply;
    this.#watermarks = watermarks;
    this.#latency = world.latencies.recorder('store read');
  }

  /** Calls the waiter later, when the key is loaded (it stays in the cache meanwhile) or could not be read. */
  load(address: Address, waiter: LoadWaiter): void {
    const entry = this.#cache.find(address);
    if (entry?.loading === true) {
      this.#waiting.get(entry.id)?.push({ kind: 'load', waiter });
    } else if (entry !== undefined || this.#cache.isAbsent(address)) {
      this.#endOfTurn.add(() => this.#answerKnown(address, waiter));
    } else if (this.loadsInFlight >= LOADS_MAX) {
      this.#endOfTurn.add(() => waiter.loaded(TOO_MANY_LOADS, undefined));
    } else {
      this.#start(address, { kind: 'load', waiter });
    }
  }

  /** Keeps a write until its key is loaded. Returns the reason if that is not possible. */
  hold(address: Address, write: HeldWrite): Failure | undefined {
    const { length } = write.bytes;
    // One write must always be accepted, however small the limit.
    if (this.heldBytes > 0 && this.heldBytes + length > this.#cache.bytesMax * HELD_SHARE_MAX) return TOO_MUCH_HELD;
    const entry = this.#cache.find(address);
    const loading = entry?.loading === true ? this.#waiting.get(entry.id) : undefined;
    if (loading === undefined && this.loadsInFlight >= LOADS_MAX) return TOO_MANY_LOADS;
    this.heldBytes += length;
    if (loading === undefined) this.#start(address, write);
    else loading.push(write);
    return undefined;
  }

  /** Resolves when nothing is being read. */
  whenIdle(): Promise<void> {
    if (this.loadsInFlight === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#whenIdle.push(resolve);
    });
  }

  #start(address: Address, operation: HeldOperation): void {
    const entry = this.#cache.add(address);
    entry.loading = true;
    this.#waiting.set(entry.id, [operation]);
    this.loadsInFlight++;
    this.loads++;
    const startedUs = this.#world.clock.monotonicUs();
    this.#store.get(dataKey(address), (error, value) => {
      this.loadsInFlight--;
      this.#latency.record(this.#world.clock.monotonicUs() - startedUs);
      this.#loaded(entry, error, value);
      if (this.loadsInFlight > 0) return;
      for (const idle of this.#whenIdle.splice(0)) idle();
    });
  }

  #loaded(entry: Entry, error: StoreError | undefined, value: Buffer | undefined): void {
    // Emptied because outgrown tables of the map still point to the array, and would keep the waiters alive until a full collection.
    const operations = this.#waiting.get(entry.id)?.splice(0) ?? [];
    this.#waiting.delete(entry.id);
    const fault = error?.message ?? (value && recordFault(value));
    if (fault !== undefined) {
      this.#unread(entry, operations, fault, error?.isDamage !== false);
      return;
    }
    entry.pinned = true;
    entry.loading = false;
    if (value !== undefined) {
      this.#cache.setRecord(entry, value);
      entry.durable = LOG;
    }
    for (const operation of operations) this.#run(entry, operation);
    entry.pinned = false;
  }

  /** Where the row is damaged, what is written takes its place. Nobody may take the key for absent before that. */
  #unread(entry: Entry, operations: readonly HeldOperation[], fault: string, isDamaged: boolean): void {
    let failed = operations;
    if (isDamaged && operations.some(({ kind }) => kind !== 'load')) {
      this.#lost();
      entry.pinned = true;
      entry.loading = false;
      failed = operations.filter((operation) => {
        const isAnswered = operation.kind !== 'load' || entry.hasRecord;
        if (isAnswered) this.#run(entry, operation);
        return !isAnswered;
      });
      entry.pinned = false;
    }
    // Nothing was written, or it had been flushed.
    if (!entry.hasRecord) this.#cache.remove(entry);
    this.#fail(failed, fault, isDamaged);
  }

  #run(entry: Entry, operation: HeldOperation): void {
    if (operation.kind === 'load') {
      operation.waiter.loaded(undefined, this.#shown(entry));
      return;
    }
    this.heldBytes -= operation.bytes.length;
    if (this.#apply(entry, operation) === STORED) operation.waiter.stored(undefined);
  }

  #fail(operations: readonly HeldOperation[], reason: string, isDamage: boolean): void {
    const nowUs = this.#world.clock.monotonicUs();
    if (this.#loggedUs === undefined || nowUs - this.#loggedUs >= FAILURE_LOG_PERIOD_US) {
      this.#loggedUs = nowUs;
      this.#world.log.error({ reason }, 'the store could not read');
    }
    const failure: Failure = { code: 'StoreFailed', reason, isDamage };
    for (const operation of operations) {
      if (operation.kind === 'load') {
        operation.waiter.loaded(failure, undefined);
      } else {
        this.heldBytes -= operation.bytes.length;
        operation.waiter.stored(failure);
      }
    }
  }

  #shown({ db, record }: Entry): ObjectBytes | undefined {
    return record && this.#watermarks.survivorsOf(db, record);
  }

  /** The key was in the cache when it was asked for, but may have been evicted since. */
  #answerKnown(address: Address, waiter: LoadWaiter): void {
    const entry = this.#cache.find(address);
    if (entry?.loading === true || (entry === undefined && !this.#cache.isAbsent(address))) {
      this.load(address, waiter);
      return;
    }
    const wasPinned = entry?.pinned ?? false;
    if (entry !== undefined) entry.pinned = true;
    waiter.loaded(undefined, entry && this.#shown(entry));
    if (entry !== undefined) entry.pinned = wasPinned;
  }
}
