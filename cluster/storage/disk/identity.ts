/**
 * Who this data folder is. Rows of kind meta:
 *
 * | key        | value | |
 * |---|---|---|
 * | partitions | u32   | fixed for the cluster's life |
 * | counter    | u64, … | a counter that was given out, at most some seconds behind the last one (`counter-mark.ts`) |
 * | born       | u64 ms | when the folder was made |
 * | alive      | u64 ms | the last sign of life: written every few seconds while the node runs, and when it meets another |
 * | left       | u64 ms, … | what an orderly stop has left for the next start, which takes it away. Only good while `alive` has the same time: earlier versions do not know it |
 * | gap        | u64 ms, u64 ms | from when to when this node was away; of several gaps the longest that is recent |
 * | aside      | u8, u64 ms, u64 ms | there while partitions have to be settled (see `repair/tombstones/`). 1: some have data of before; 2: what is left of that is set aside. Since when the node was away, and when it found that |
 *
 * Times are those of counters (`cluster/versioning/hybrid-clock.ts`): no wall clock can make a node seem to have been away.
 *
 * An actor names one unbroken memory, so each start is a new life: what was acknowledged from memory may be gone, and
 * the folder may be an earlier copy of the one that was left, with whatever marks an orderly stop has put there. Going
 * on under the old actor would make other replicas take the rewritten history for one that they had seen (riak_kv#679).
 * A new life can't give out a dot again, so nothing waits for `counter` to be stored. It is there for a clock that was
 * set back while the node was down: new writes still count as newer. It is not ahead of use: then each crash of a node
 * that crashes at every start would carry its counters further into the future.
 */

import { readU64, writeU64 } from '../../bytes/words.js';
import { type Store, StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { type ActorId, actorBytes, LIFE_BYTES, makeActor, nextEpoch } from '../../versioning/actor.js';
import { COUNTER_KEY, type CounterMark, decodeMark, encodeMark } from './counter-mark.js';
import { STORAGE_KIND, storageKey } from './layout.js';
import { readRow, writeRows } from './store-calls.js';

type IdentityWorld = Pick<World, 'random' | 'clock' | 'log'>;

/** How much time is between two times. */
type SpanMs = (fromMs: number, toMs: number) => number;

const KEY = {
  partitions: metaKey('partitions'),
  counter: COUNTER_KEY,
  born: metaKey('born'),
  alive: metaKey('alive'),
  left: metaKey('left'),
  gap: metaKey('gap'),
  aside: metaKey('aside'),
} as const;

/** Counters are µs. */
const MARK_EVERY_US = 5_000_000;
const ASIDE_MOVING = 1;
const ASIDE_MOVED = 2;
const ASIDE_BYTES = 17;
const TIME_BYTES = 8;

/** A time during which this node did not run, in ms. */
export interface Gap {
  readonly fromMs: number;
  readonly toMs: number;
}

/** This node was away for too long, and has yet to settle partitions. */
export interface Aside {
  /** Whether some have data of before in their place. */
  readonly moving: boolean;
  /** The last sign of life before. */
  readonly sinceMs: number;
  /** The start that found that the node had been away. */
  readonly foundMs: number;
}

export class Identity {
  /** Counters of earlier runs are at most this. After a crash, those of the last seconds may be higher. */
  readonly counterFloor: number;
  /** When this folder was made, ms. */
  readonly bornMs: number;
  /** The absence that other nodes should know of: the last one, or a longer one that ended recently. */
  readonly gap: Gap;
  /** What `close` has got, if nothing has used the folder since, and nothing has to be settled. */
  readonly left: Buffer | undefined;

  readonly #store: Store;
  readonly #world: IdentityWorld;
  #actor: ActorId;
  #actorBytes: Buffer;
  #aside: Aside | undefined;
  /** Objects have left the store since the epoch began. */
  #left = false;
  #marked: number;
  #marking = false;
  #saving: Promise<void> = Promise.resolve();
  #besideCounter: () => Omit<CounterMark, 'counter'> = () => ({ wallMs: undefined, leaps: [] });

  private constructor(store: Store, world: IdentityWorld, counterFloor: number, past: Past, left: Buffer | undefined) {
    this.#store = store;
    this.#world = world;
    this.#actor = makeActor(world.random.bytes(LIFE_BYTES), 0);
    this.#actorBytes = actorBytes(this.#actor);
    this.counterFloor = counterFloor;
    this.#marked = counterFloor;
    this.bornMs = past.bornMs;
    this.gap = past.gap;
    this.left = left;
    this.#aside = past.aside;
  }

  /**
   * Makes this folder someone new: nothing may be minted, and nobody told of it, before `saved`. A node whose last sign of life
   * is `awayMaxMs` ago has to settle its partitions: `aside` says so. Rejects with `StoreError`: where the store fails, or was written
   * for another partition count. `world.clock` tells the time of counters, `spanMs` how much of it has passed.
   */
  static async open(
    store: Store,
    world: IdentityWorld,
    partitionCount: number,
    awayMaxMs = Number.POSITIVE_INFINITY,
    spanMs: SpanMs = (fromMs, toMs) => toMs - fromMs,
  ): Promise<Identity> {
    const [partitions, mark, left, ...times] = await Promise.all(
      [KEY.partitions, KEY.counter, KEY.left, KEY.born, KEY.alive, KEY.gap, KEY.aside].map((key) =>
        readRow(store, key),
      ),
    );
    if (partitions !== undefined && partitions.readUInt32LE(0) !== partitionCount) {
      throw new StoreError(
        `the data folder was made for ${partitions.readUInt32LE(0)} partitions, not for ${partitionCount}; ` +
          `the number is fixed for the cluster's life`,
      );
    }
    const floor = decodeMark(mark).counter;
    const nowMs = world.clock.nowMs();
    const past = recall(times, nowMs, awayMaxMs, spanMs);
    const [, alive] = times;
    const isLeft =
      past.aside === undefined && left !== undefined && alive?.equals(left.subarray(0, TIME_BYTES)) === true;
    const self = new Identity(store, world, floor, past, isLeft ? left.subarray(TIME_BYTES) : undefined);
    // One batch: that the node was away may not be forgotten once it has given a sign of life.
    const rows = [
      { key: KEY.partitions, value: u32(partitionCount) },
      { key: KEY.counter, value: mark ?? u64(floor) },
      { key: KEY.born, value: u64(past.bornMs) },
      { key: KEY.alive, value: u64(nowMs) },
      ...(left === undefined ? [] : [{ key: KEY.left, value: undefined }]),
      { key: KEY.gap, value: Buffer.concat([u64(past.gap.fromMs), u64(past.gap.toMs)]) },
      { key: KEY.aside, value: asideValue(past.aside) },
    ];
    self.#saving = writeRows(store, rows, true);
    // Whoever needs it to be saved hears of it.
    self.#saving.catch(() => undefined);
    world.log.info({ actor: self.actor }, 'data folder opened');
    return self;
  }

  /** Resolves when what is known of this folder is on the disk. Rejects with `StoreError`. */
  saved(): Promise<void> {
    return this.#saving;
  }

  /** The actor under which this node mints dots now. */
  get actor(): ActorId {
    if (this.#left) this.#beginEpoch();
    return this.#actor;
  }

  /** HOT PATH. The bytes of `actor`: another buffer in another epoch. */
  get actorBytes(): Buffer {
    if (this.#left) this.#beginEpoch();
    return this.#actorBytes;
  }

  /** Undefined: there is nothing to settle. */
  get aside(): Aside | undefined {
    return this.#aside;
  }

  /**
   * Objects leave the store for whose keys this actor may have minted: the next dot is minted in a new epoch, which begins
   * when it is asked for.
   */
  objectsLeave(): void {
    this.#left = true;
  }

  /** From now on this is kept with each mark of the counters. */
  keepWithCounter(beside: () => Omit<CounterMark, 'counter'>): void {
    this.#besideCounter = beside;
  }

  /** Marks `counter` now, behind: what is kept with it has changed. */
  markCounter(counter: number): void {
    if (!this.#marking) this.#mark(counter);
  }

  /** HOT PATH. Notes that `counter` was given out; now and then it is marked on disk, behind. */
  noteCounter(counter: number): void {
    if (counter - this.#marked >= MARK_EVERY_US && !this.#marking) this.#mark(counter);
  }

  /** Writes a sign of life, behind. */
  markAlive(): void {
    this.#store.write([{ key: KEY.alive, value: u64(this.#world.clock.nowMs()) }], false, (error) => {
      if (error !== undefined) this.#world.log.warn({ reason: error.message }, 'a sign of life could not be stored');
    });
  }

  /** All data of before are set aside, or hold. Rejects with `StoreError`. */
  async asideMoved(): Promise<void> {
    if (this.#aside === undefined) return;
    this.#aside = { ...this.#aside, moving: false };
    await writeRows(this.#store, [{ key: KEY.aside, value: asideValue(this.#aside) }], true);
  }

  /** All partitions are settled. Rejects with `StoreError`. */
  async asideGone(): Promise<void> {
    this.#aside = undefined;
    await writeRows(this.#store, [{ key: KEY.aside, value: undefined }], true);
  }

  /**
   * The last act of a node, after the replica has closed and no further dot will be minted. `counter` is the last one given
   * out. `left` is for the next start. Rejects with `StoreError`.
   */
  close(counter: number, left?: Buffer): Promise<void> {
    const alive = u64(this.#world.clock.nowMs());
    const rows = [
      { key: KEY.counter, value: encodeMark({ counter, ...this.#besideCounter() }) },
      { key: KEY.alive, value: alive },
      ...(left === undefined || this.#aside !== undefined
        ? []
        : [{ key: KEY.left, value: Buffer.concat([alive, left]) }]),
    ];
    return writeRows(this.#store, rows, true);
  }

  #beginEpoch(): void {
    this.#left = false;
    this.#actor = nextEpoch(this.#actor) ?? makeActor(this.#world.random.bytes(LIFE_BYTES), 0);
    this.#actorBytes = actorBytes(this.#actor);
    this.#world.log.debug({ actor: this.#actor }, 'a new epoch');
  }

  #mark(counter: number): void {
    this.#marking = true;
    const value = encodeMark({ counter, ...this.#besideCounter() });
    this.#store.write([{ key: KEY.counter, value }], false, (error) => {
      this.#marking = false;
      // Not tried again at once: a store that can't write has more to say than this.
      this.#marked = counter;
      if (error !== undefined)
        this.#world.log.warn({ reason: error.message }, 'the mark of counters could not be stored');
    });
  }
}

/** What a folder tells of its node's past. */
interface Past {
  readonly bornMs: number;
  readonly gap: Gap;
  readonly aside: Aside | undefined;
}

/** `times`: the rows born, alive, gap, aside. */
function recall(times: readonly (Buffer | undefined)[], nowMs: number, awayMaxMs: number, spanMs: SpanMs): Past {
  const [born, alive, gapRow, asideRow] = times;
  const aliveMs = alive === undefined ? nowMs : Math.min(nowMs, readU64(alive, 0));
  const away = spanMs(aliveMs, nowMs) >= awayMaxMs;
  let gap: Gap = { fromMs: aliveMs, toMs: nowMs };
  if (gapRow !== undefined) {
    const earlier = { fromMs: readU64(gapRow, 0), toMs: readU64(gapRow, 8) };
    const isRecent = spanMs(earlier.toMs, nowMs) < awayMaxMs;
    if (isRecent && spanMs(earlier.fromMs, earlier.toMs) > spanMs(gap.fromMs, gap.toMs)) gap = earlier;
  }
  let aside: Aside | undefined;
  if (asideRow !== undefined) {
    const moving = away || asideRow.readUInt8(0) === ASIDE_MOVING;
    // Earlier versions moved all before they went on.
    const isFound = !away && asideRow.length >= ASIDE_BYTES;
    aside = { moving, sinceMs: readU64(asideRow, 1), foundMs: isFound ? readU64(asideRow, 9) : nowMs };
  } else if (away) {
    aside = { moving: true, sinceMs: aliveMs, foundMs: nowMs };
  }
  return { bornMs: born === undefined ? nowMs : readU64(born, 0), gap, aside };
}

function asideValue(aside: Aside | undefined): Buffer | undefined {
  if (aside === undefined) return undefined;
  const state = Buffer.of(aside.moving ? ASIDE_MOVING : ASIDE_MOVED);
  return Buffer.concat([state, u64(aside.sinceMs), u64(aside.foundMs)]);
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
