/**
 * The identity and uptime history of a data directory, stored in meta rows:
 *
 * ```
 *   partitions  u32                 partition count, fixed for the lifetime of the cluster
 *   counter     u64, …              an issued counter, at most seconds behind the latest (counter-watermark.ts)
 *   born        u64 ms              when the directory was created
 *   alive       u64 ms              last heartbeat, written every few seconds and on meeting a peer
 *   left        u64 ms, …           state from a clean shutdown, deleted at the next start. Valid only if
 *                                   its time equals `alive`, because older versions do not delete it
 *   gap         u64 ms, u64 ms      start and end of the longest recent downtime
 *   aside       u8, u64 ms, u64 ms  present while partitions need validation (repair/tombstones/): state
 *                                   (1: old data still in place, 2: quarantined), downtime start, detection time
 * ```
 *
 * Times come from the hybrid clock (`cluster/versioning/hybrid-clock.ts`), so a wall clock jump cannot look like
 * downtime.
 *
 * Every start uses a new actor id, because an actor must never lose its own writes. Writes acknowledged from memory may
 * be gone, and even a cleanly shut down directory may be a restored older copy. With the old actor, other replicas
 * would mistake new writes for ones they had already seen (riak_kv#679).
 *
 * A new actor cannot reissue a dot, so writes never wait for `counter` to be stored. That row only keeps new writes
 * newer if the clock was set back during downtime. It is not reserved ahead of use, or a crash loop would push the
 * counters ever further into the future.
 */

import { readU64, writeU64 } from '../../bytes/words.js';
import { type Store, StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import {
  type ActorId,
  actorBytes,
  INCARNATION_BYTES,
  incarnationOf,
  makeActor,
  nextEpoch,
} from '../../versioning/actor.js';
import { COUNTER_KEY, type CounterWatermark, decodeWatermark, encodeWatermark } from './counter-watermark.js';
import { STORAGE_KIND, storageKey } from './layout.js';
import { readRow, writeRows } from './store-calls.js';

type IdentityWorld = Pick<World, 'random' | 'clock' | 'log'>;

/** Returns the time elapsed between two timestamps. */
type SpanMs = (fromMs: number, toMs: number) => number;

const KEY = {
  partitions: metaKey('partitions'),
  counter: COUNTER_KEY,
  born: metaKey('born'),
  alive: metaKey('alive'),
  shutdownState: metaKey('left'),
  gap: metaKey('gap'),
  quarantine: metaKey('aside'),
} as const;

/** Interval between saves of the counter. Counters are in µs. */
const COUNTER_SAVE_US = 5_000_000;
const QUARANTINE_MOVING = 1;
const QUARANTINE_MOVED = 2;
const QUARANTINE_BYTES = 17;
const TIME_BYTES = 8;

/** A time during which this node did not run, in ms. */
export interface Downtime {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Set when the node was down too long and must still validate its partitions. */
export interface Quarantine {
  /** Whether some partitions still have unvalidated old data outside the quarantine. */
  readonly moving: boolean;
  /** The last heartbeat before the downtime. */
  readonly sinceMs: number;
  /** Time of the startup that detected the downtime. */
  readonly foundMs: number;
}

export class Identity {
  /** Upper bound on the counters of earlier runs, except those issued in the last seconds before a crash. */
  readonly counterFloor: number;
  /** When the data directory was created. */
  readonly bornMs: number;
  /** The downtime to report to peers: the latest one, or a longer one that ended recently. */
  readonly gap: Downtime;
  /** The state passed to `close`, provided that the directory has not been used since and needs no validation. */
  readonly shutdownState: Buffer | undefined;

  readonly #store: Store;
  readonly #world: IdentityWorld;
  #actor: ActorId;
  #actorBytes: Buffer;
  #quarantine: Quarantine | undefined;
  /** Set when objects have been removed from the store during the current epoch. */
  #needsNewEpoch = false;
  #savedCounter: number;
  #isSavingCounter = false;
  #saving: Promise<void> = Promise.resolve();
  #clockState: () => CounterWatermark = () => ({ counter: 0, wallMs: undefined, leaps: [] });

  private constructor(
    store: Store,
    world: IdentityWorld,
    counterFloor: number,
    history: NodeHistory,
    shutdownState: Buffer | undefined,
  ) {
    this.#store = store;
    this.#world = world;
    this.#actor = makeActor(world.random.bytes(INCARNATION_BYTES), 0);
    this.#actorBytes = actorBytes(this.#actor);
    this.counterFloor = counterFloor;
    this.#savedCounter = counterFloor;
    this.bornMs = history.bornMs;
    this.gap = history.gap;
    this.shutdownState = shutdownState;
    this.#quarantine = history.quarantine;
  }

  /**
   * Opens the directory under a new actor id. Do not mint dots or announce the node before `saved` resolves. Sets
   * `quarantine` if the last heartbeat is at least `downtimeMaxMs` old. `world.clock` must report hybrid clock time,
   * and `spanMs` measures intervals on it. Rejects with `StoreError` if the store fails or has a different partition
   * count.
   */
  static async open(
    store: Store,
    world: IdentityWorld,
    partitionCount: number,
    downtimeMaxMs = Number.POSITIVE_INFINITY,
    spanMs: SpanMs = (fromMs, toMs) => toMs - fromMs,
  ): Promise<Identity> {
    const [partitions, mark, shutdownState, ...times] = await Promise.all(
      [KEY.partitions, KEY.counter, KEY.shutdownState, KEY.born, KEY.alive, KEY.gap, KEY.quarantine].map((key) =>
        readRow(store, key),
      ),
    );
    if (partitions !== undefined && partitions.readUInt32LE(0) !== partitionCount) {
      throw new StoreError(
        `the data folder was made for ${partitions.readUInt32LE(0)} partitions, not for ${partitionCount}; ` +
          `the partition count of a cluster cannot be changed`,
      );
    }
    const floor = decodeWatermark(mark).counter;
    const nowMs = world.clock.nowMs();
    const history = decodeHistory(times, nowMs, downtimeMaxMs, spanMs);
    const [, alive] = times;
    const isCleanStart =
      history.quarantine === undefined &&
      shutdownState !== undefined &&
      alive?.equals(shutdownState.subarray(0, TIME_BYTES)) === true;
    const self = new Identity(
      store,
      world,
      floor,
      history,
      isCleanStart ? shutdownState.subarray(TIME_BYTES) : undefined,
    );
    // Use one batch, so that the new heartbeat is never stored without the record of the downtime.
    const rows = [
      { key: KEY.partitions, value: u32(partitionCount) },
      { key: KEY.counter, value: mark ?? u64(floor) },
      { key: KEY.born, value: u64(history.bornMs) },
      { key: KEY.alive, value: u64(nowMs) },
      ...(shutdownState === undefined ? [] : [{ key: KEY.shutdownState, value: undefined }]),
      { key: KEY.gap, value: Buffer.concat([u64(history.gap.fromMs), u64(history.gap.toMs)]) },
      { key: KEY.quarantine, value: encodeQuarantine(history.quarantine) },
    ];
    self.#saving = writeRows(store, rows, true);
    // Avoid an unhandled rejection. Callers get the error from `saved`.
    self.#saving.catch(() => undefined);
    world.log.info({ actor: self.actor }, 'data folder opened');
    return self;
  }

  /** Whether a node has opened the directory before. Rejects with `StoreError`. */
  static async isStored(store: Store): Promise<boolean> {
    return (await readRow(store, KEY.partitions)) !== undefined;
  }

  /** Resolves when the identity rows are durable. Rejects with `StoreError`. */
  saved(): Promise<void> {
    return this.#saving;
  }

  /** Whether a write has its dot from this data directory. */
  hasIssued({ actor }: { readonly actor: ActorId }): boolean {
    return incarnationOf(actor) === incarnationOf(this.#actor);
  }

  /** Whether an earlier process has used this data directory. */
  get hasRunBefore(): boolean {
    return this.gap.toMs !== this.bornMs;
  }

  /** The actor under which this node mints dots now. */
  get actor(): ActorId {
    if (this.#needsNewEpoch) this.#beginEpoch();
    return this.#actor;
  }

  /** HOT PATH. `actor` as bytes. Each epoch has a new buffer. */
  get actorBytes(): Buffer {
    if (this.#needsNewEpoch) this.#beginEpoch();
    return this.#actorBytes;
  }

  /** Undefined if no partition needs validation. */
  get quarantine(): Quarantine | undefined {
    return this.#quarantine;
  }

  /**
   * Call when removing objects that may carry this actor's dots. The next dot is then minted in a new epoch, which
   * starts lazily.
   */
  requireNewEpoch(): void {
    this.#needsNewEpoch = true;
  }

  /** Registers the source of the clock state that is saved with the counter. */
  saveWithCounter(clockState: () => CounterWatermark): void {
    this.#clockState = clockState;
  }

  /** Saves `counter` in the background now, because the accompanying clock state has changed. */
  saveCounter(counter: number): void {
    if (!this.#isSavingCounter) this.#writeCounter(counter);
  }

  /** HOT PATH. Records that `counter` was issued, and periodically saves it in the background. */
  noteCounter(counter: number): void {
    if (counter - this.#savedCounter >= COUNTER_SAVE_US && !this.#isSavingCounter) this.#writeCounter(counter);
  }

  /** Writes a heartbeat in the background. */
  markAlive(): void {
    this.#store.write([{ key: KEY.alive, value: u64(this.#world.clock.nowMs()) }], false, (error) => {
      if (error !== undefined) this.#world.log.warn({ reason: error.message }, 'the heartbeat could not be stored');
    });
  }

  /** Records that all old data has been either quarantined or validated. Rejects with `StoreError`. */
  async markQuarantined(): Promise<void> {
    if (this.#quarantine === undefined) return;
    this.#quarantine = { ...this.#quarantine, moving: false };
    await writeRows(this.#store, [{ key: KEY.quarantine, value: encodeQuarantine(this.#quarantine) }], true);
  }

  /** Records that all partitions are validated. Rejects with `StoreError`. */
  async endQuarantine(): Promise<void> {
    this.#quarantine = undefined;
    await writeRows(this.#store, [{ key: KEY.quarantine, value: undefined }], true);
  }

  /**
   * The final step of a shutdown, after the replica has closed. Saves the last issued `counter`, and `shutdownState`
   * for the next start. Rejects with `StoreError`.
   */
  close(counter: number, shutdownState?: Buffer): Promise<void> {
    const alive = u64(this.#world.clock.nowMs());
    const rows = [
      { key: KEY.counter, value: this.#encodeCounter(counter) },
      { key: KEY.alive, value: alive },
      ...(shutdownState === undefined || this.#quarantine !== undefined
        ? []
        : [{ key: KEY.shutdownState, value: Buffer.concat([alive, shutdownState]) }]),
    ];
    return writeRows(this.#store, rows, true);
  }

  #beginEpoch(): void {
    this.#needsNewEpoch = false;
    this.#actor = nextEpoch(this.#actor) ?? makeActor(this.#world.random.bytes(INCARNATION_BYTES), 0);
    this.#actorBytes = actorBytes(this.#actor);
    this.#world.log.debug({ actor: this.#actor }, 'started a new actor epoch');
  }

  /** An older counter beside the current wall time would set the clock back at the next start. */
  #encodeCounter(counter: number): Buffer {
    const state = this.#clockState();
    return encodeWatermark({ ...state, counter: Math.max(counter, state.counter) });
  }

  #writeCounter(counter: number): void {
    this.#isSavingCounter = true;
    const value = this.#encodeCounter(counter);
    this.#store.write([{ key: KEY.counter, value }], false, (error) => {
      this.#isSavingCounter = false;
      // Advance even on failure, so that a failing store is not retried on every write.
      this.#savedCounter = counter;
      if (error !== undefined)
        this.#world.log.warn({ reason: error.message }, 'the counter watermark could not be stored');
    });
  }
}

interface NodeHistory {
  readonly bornMs: number;
  readonly gap: Downtime;
  readonly quarantine: Quarantine | undefined;
}

/** `times` holds the rows born, alive, gap and aside, in that order. */
function decodeHistory(
  times: readonly (Buffer | undefined)[],
  nowMs: number,
  downtimeMaxMs: number,
  spanMs: SpanMs,
): NodeHistory {
  const [born, alive, gapRow, quarantineRow] = times;
  const aliveMs = alive === undefined ? nowMs : Math.min(nowMs, readU64(alive, 0));
  const isStale = spanMs(aliveMs, nowMs) >= downtimeMaxMs;
  let gap: Downtime = { fromMs: aliveMs, toMs: nowMs };
  if (gapRow !== undefined) {
    const earlier = { fromMs: readU64(gapRow, 0), toMs: readU64(gapRow, 8) };
    const isRecent = spanMs(earlier.toMs, nowMs) < downtimeMaxMs;
    if (isRecent && spanMs(earlier.fromMs, earlier.toMs) > spanMs(gap.fromMs, gap.toMs)) gap = earlier;
  }
  let quarantine: Quarantine | undefined;
  if (quarantineRow !== undefined) {
    const moving = isStale || quarantineRow.readUInt8(0) === QUARANTINE_MOVING;
    // Older versions stored no detection time, because they quarantined everything during startup.
    const isFound = !isStale && quarantineRow.length >= QUARANTINE_BYTES;
    quarantine = { moving, sinceMs: readU64(quarantineRow, 1), foundMs: isFound ? readU64(quarantineRow, 9) : nowMs };
  } else if (isStale) {
    quarantine = { moving: true, sinceMs: aliveMs, foundMs: nowMs };
  }
  return { bornMs: born === undefined ? nowMs : readU64(born, 0), gap, quarantine };
}

function encodeQuarantine(quarantine: Quarantine | undefined): Buffer | undefined {
  if (quarantine === undefined) return undefined;
  const state = Buffer.of(quarantine.moving ? QUARANTINE_MOVING : QUARANTINE_MOVED);
  return Buffer.concat([state, u64(quarantine.sinceMs), u64(quarantine.foundMs)]);
}

function metaKey(name: string): Buffer {
  return storageKey(STORAGE_KIND.meta, 0, 0, name);
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

function u64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  writeU64(bytes, 0, value);
  return bytes;
}
