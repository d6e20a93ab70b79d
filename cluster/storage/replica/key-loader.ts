import type { Failure } from '../../failure.js';
import type { LatencyRecorder } from '../../ports/latency.js';
import type { Store } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import type { Entry } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import { recordError } from '../cache/record.js';
import {
  type HeldOperation,
  type HeldWrite,
  LOG,
  type LoadWaiter,
  STORED,
  type StoreResult,
} from '../cache/waiters.js';
import type { Watermarks } from '../counts/watermarks.js';
import { dataKey } from '../disk/layout.js';
import { FAILURE_LOG_PERIOD_US } from '../journal/limits.js';
import type { EndOfTick } from './end-of-tick.js';
import { HELD_SHARE_MAX, LOADS_MAX } from './limits.js';
import type { StoreDamage } from './store-damage.js';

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
  readonly #endOfTick: EndOfTick;
  readonly #apply: (entry: Entry, write: HeldWrite) => StoreResult;
  readonly #watermarks: Watermarks;
  readonly #damage: StoreDamage;
  readonly #onDataLoss: () => void;
  readonly #onReadFailure: () => void;
  readonly #latency: LatencyRecorder;
  #loggedUs: number | undefined;
  #whenIdle: (() => void)[] = [];
  /** By the id of the entry: the operations that wait for its record, in order. */
  readonly #waiting = new Map<number, HeldOperation[]>();

  /**
   * `apply` runs a waiting write once its entry is loaded. `onDataLoss` is called when a corrupt stored record is about
   * to be overwritten. `onReadFailure` is called when a read fails for another reason, which also fails the key's
   * writes.
   */
  constructor(
    world: Pick<World, 'clock' | 'latencies' | 'log'>,
    store: Store,
    cache: ObjectCache,
    endOfTick: EndOfTick,
    apply: (entry: Entry, write: HeldWrite) => StoreResult,
    watermarks: Watermarks,
    damage: StoreDamage,
    onDataLoss: () => void,
    onReadFailure: () => void,
  ) {
    this.#onReadFailure = onReadFailure;
    this.#onDataLoss = onDataLoss;
    this.#world = world;
    this.#store = store;
    this.#cache = cache;
    this.#endOfTick = endOfTick;
    this.#apply = apply;
    this.#watermarks = watermarks;
    this.#damage = damage;
    this.#latency = world.latencies.recorder('store read');
  }

  /** Calls the waiter later, when the key is loaded (it stays in the cache meanwhile) or could not be read. */
  load(address: Address, waiter: LoadWaiter): void {
    const entry = this.#cache.find(address);
    if (entry?.loading === true) {
      this.#waiting.get(entry.id)?.push({ kind: 'load', waiter });
    } else if (entry !== undefined || this.#cache.isAbsent(address)) {
      this.#endOfTick.add(() => this.#replyFromCache(address, waiter));
    } else if (this.loadsInFlight >= LOADS_MAX) {
      this.#endOfTick.add(() => waiter.loaded(TOO_MANY_LOADS, undefined));
    } else {
      this.#start(address, { kind: 'load', waiter });
    }
  }

  /** Queues a write until its key is loaded. Returns a failure if a limit is exceeded. */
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

  /** Calls `done` when the currently held writes have been applied or have failed. With none, it is called at once. */
  afterHeldWrites(done: () => void): void {
    let left = 1;
    const loaded = (): void => {
      if (--left === 0) done();
    };
    for (const operations of this.#waiting.values()) {
      if (operations.every(({ kind }) => kind === 'load')) continue;
      left++;
      operations.push({ kind: 'load', waiter: { loaded } });
    }
    loaded();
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
      this.#latency.record(this.#world.clock.monotonicUs() - startedUs);
      const reason = error?.message ?? (value && recordError(value));
      const isDamaged = reason !== undefined && error?.isCorruption !== false;
      const replaces = isDamaged && this.#waiting.get(entry.id)?.some(({ kind }) => kind !== 'load');
      const mayReplace = replaces ? this.#damage.beforeReplace(entry.address) : undefined;
      if (mayReplace === undefined) this.#finish(entry, value, reason, isDamaged, replaces === true);
      else void mayReplace.then((may) => this.#finish(entry, value, reason, isDamaged, may));
    });
  }

  /** `reason` is set if the read has failed. */
  #finish(
    entry: Entry,
    value: Buffer | undefined,
    reason: string | undefined,
    isDamaged: boolean,
    replaces: boolean,
  ): void {
    this.loadsInFlight--;
    // Empty the array: V8's old backing tables of the map still reference it, and would keep the waiters alive until a
    // full GC.
    const operations = this.#waiting.get(entry.id)?.splice(0) ?? [];
    this.#waiting.delete(entry.id);
    if (reason === undefined) this.#loaded(entry, operations, value);
    else this.#loadFailed(entry, operations, reason, isDamaged, replaces);
    if (this.loadsInFlight > 0) return;
    for (const idle of this.#whenIdle.splice(0)) idle();
  }

  #loaded(entry: Entry, operations: readonly HeldOperation[], value: Buffer | undefined): void {
    entry.pinned = true;
    entry.loading = false;
    if (value !== undefined) {
      this.#cache.setRecord(entry, value);
      entry.durable = LOG;
    }
    for (const operation of operations) this.#run(entry, operation);
    entry.pinned = false;
  }

  /**
   * Handles a failed read. If `replaces` is set, a waiting write replaces the corrupt row. Reads before that write
   * fail, so that the key does not appear absent.
   */
  #loadFailed(
    entry: Entry,
    operations: readonly HeldOperation[],
    reason: string,
    isDamaged: boolean,
    replaces: boolean,
  ): void {
    let failed = operations;
    if (isDamaged) this.#damage.add(entry.partition, reason, dataKey(entry.address));
    else this.#onReadFailure();
    if (replaces) {
      this.#onDataLoss();
      entry.pinned = true;
      entry.loading = false;
      failed = operations.filter((operation) => {
        const canRun = operation.kind !== 'load' || entry.hasRecord;
        if (canRun) this.#run(entry, operation);
        return !canRun;
      });
      entry.pinned = false;
    }
    // No write was waiting, or a database flush discarded it.
    if (!entry.hasRecord) this.#cache.remove(entry);
    this.#fail(failed, reason, isDamaged);
  }

  #run(entry: Entry, operation: HeldOperation): void {
    if (operation.kind === 'load') {
      operation.waiter.loaded(undefined, this.#survivors(entry));
      return;
    }
    this.heldBytes -= operation.bytes.length;
    if (this.#apply(entry, operation) === STORED) operation.waiter.stored(undefined);
  }

  #fail(operations: readonly HeldOperation[], reason: string, isCorruption: boolean): void {
    const nowUs = this.#world.clock.monotonicUs();
    if (this.#loggedUs === undefined || nowUs - this.#loggedUs >= FAILURE_LOG_PERIOD_US) {
      this.#loggedUs = nowUs;
      this.#world.log.error({ reason }, 'the store could not read');
    }
    const failure: Failure = { code: 'StoreFailed', reason, isCorruption };
    for (const operation of operations) {
      if (operation.kind === 'load') {
        operation.waiter.loaded(failure, undefined);
      } else {
        this.heldBytes -= operation.bytes.length;
        operation.waiter.stored(failure);
      }
    }
  }

  #survivors({ db, record }: Entry): ObjectBytes | undefined {
    return record && this.#watermarks.survivorsOf(db, record);
  }

  /** The key was in the cache when it was asked for, but may have been evicted since. */
  #replyFromCache(address: Address, waiter: LoadWaiter): void {
    const entry = this.#cache.find(address);
    if (entry?.loading === true || (entry === undefined && !this.#cache.isAbsent(address))) {
      this.load(address, waiter);
      return;
    }
    const wasPinned = entry?.pinned ?? false;
    if (entry !== undefined) entry.pinned = true;
    waiter.loaded(undefined, entry && this.#survivors(entry));
    if (entry !== undefined) entry.pinned = wasPinned;
  }
}
