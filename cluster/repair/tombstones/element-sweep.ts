/**
 * Deletes the rows of collections that are no more, and of elements that have expired by themselves. Nobody sees them: the key was deleted, has
 * expired, or holds something else. It is done by the lead of the key, in its turn, and in the background. What was added elsewhere since stays.
 */

import type { Governor } from '../../background/governor.js';
import { BackgroundLoop } from '../../background/loop.js';
import { addTo } from '../../bytes/add-to.js';
import { supersededRows } from '../../collections/conversion.js';
import { DELETED, hiddenBy } from '../../collections/element-rows.js';
import type { KeyCommand } from '../../collections/key-command.js';
import type { LargeCollections } from '../../collections/large-collections.js';
import { AHEAD_MS_MAX, ROWS_AT_ONCE } from '../../collections/limits.js';
import { storeFailure } from '../../collections/row-source.js';
import { sweepCounters, without } from '../../collections/rows-over.js';
import type { Executor } from '../../executor/executor.js';
import { CommandsJob } from '../../executor/jobs.js';
import type { LockDependencies } from '../../executor/lock-set.js';
import type { Failure } from '../../failure.js';
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { GetOperation } from '../../quorum/get.js';
import { isLeader } from '../../quorum/key-placement.js';
import { replicate } from '../../quorum/replicate.js';
import { madeRow, type RowPut } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import { tidiedValue } from '../../updates/one-value.js';
import { clockIn, decodeObject, type ObjectBytes } from '../../versioning/codec.js';
import { decodeCollection, decodeSeen } from '../../versioning/collection.js';
import { newestKind, newestLiveSibling } from '../../versioning/encoded.js';
import { foldSiblings } from '../../versioning/folded.js';
import { COLLECTION, LARGE } from '../../versioning/kinds.js';
import { decodeHead } from '../../versioning/large-collection.js';
import { type Dot, hasSeen, isLive, type VersionVector } from '../../versioning/object.js';
import { waits } from '../../versioning/rows-ahead.js';
import {
  REMAINS_LOOK_MS,
  SHORT_SHARE,
  STOP_MS_MAX,
  SWEEP_FULL_PERIOD_MS,
  SWEEP_PAUSE_MS,
  SWEEP_PERIOD_MS,
} from './limits.js';

const NOTHING: VersionVector = new Map();

/** Where a sweep goes on, and whether it has just deleted rows. */
interface Step {
  readonly from: string;
  readonly hasDeleted: boolean;
}

const FIRST_STEP: Step = { from: '', hasDeleted: false };

/** Opens the collection and does nothing. A job that finds it empty deletes the key. */
const OPEN_ONLY: KeyCommand = {
  bytes: Buffer.alloc(0),
  argumentCount: 0,
  type: undefined,
  merges: false,
  visitsAll: false,
  need: () => ({ kind: 'names', names: [], isLookup: false }),
  run: () => Buffer.alloc(0),
};

/** Lets the sweep work between the jobs of a key. */
interface SweepLocks extends Pick<LockDependencies, 'strict' | 'table'> {
  readonly executor: Executor;
}

export class ElementSweep extends BackgroundLoop {
  /** The heads of large collections that hide nothing which is still there. */
  #looked = new Map<string, Buffer>();

  constructor(
    private readonly node: QuorumDependencies,
    private readonly large: LargeCollections,
    private readonly locks: SweepLocks,
    private readonly governor: Governor,
  ) {
    super(node.world.timers);
  }

  protected async run(): Promise<void> {
    await this.node.replica.whenWarm();
    const sweeps = Promise.all([this.#sweepAll(), this.#sweepRemains(), this.#sweepExpired()]);
    // The turn of a key never comes if a transaction has it while this node stops.
    await Promise.race([sweeps, this.pause.whenStoppedFor(STOP_MS_MAX)]);
  }

  /** Deletes elements that have expired. If each replica let go of them by itself, they would not agree on what the collection has. */
  async #sweepExpired(): Promise<void> {
    const { expired } = this.node.replica;
    while (await this.pause.sleep(REMAINS_LOOK_MS)) {
      const byOwner = new Map<string, Address[]>();
      for (const element of expired.takeElements()) {
        const { owner } = element;
        addTo(byOwner, owner.name, element);
      }
      for (const elements of byOwner.values()) {
        const [{ owner }] = elements;
        for (let at = 0; at < elements.length && this.#isLead(owner); at += ROWS_AT_ONCE) {
          const some = elements.slice(at, at + ROWS_AT_ONCE);
          if (!(await this.governor.admit('expiry', some.length))) return;
          await this.#withLock(owner, () => this.#deleteExpired(some));
        }
      }
    }
  }

  async #deleteExpired(elements: readonly Address[]): Promise<void> {
    const { replica, world } = this.node;
    const nowMs = world.clock.nowMs();
    const rows = elements.flatMap((address): RowPut[] => {
      const object = replica.peek(address);
      if (!object || !isLiveRecord(object) || newestLiveSibling(object, nowMs) >= 0) return [];
      // What comes in meanwhile stays.
      return [{ address, context: decodeObject(object).clock, written: [DELETED] }];
    });
    if (rows.length > 0) await new Promise((resolve) => replicate(this.node, rows, {}, resolve));
  }

  /** Deletes the rows of collections that were just deleted. */
  async #sweepRemains(): Promise<void> {
    const { remains } = this.large;
    while (await this.pause.sleep(REMAINS_LOOK_MS)) {
      for (const [name, owner] of remains) {
        if (this.pause.isStopped) return;
        // A key that is deleted again during its sweep rejoins the queue.
        remains.delete(name);
        if (this.#isLead(owner)) await this.#sweep(owner);
      }
    }
  }

  async #sweepAll(): Promise<void> {
    const { elements, space } = this.node.replica;
    for (let waitedMs = 0; await this.pause.sleep(SWEEP_FULL_PERIOD_MS); ) {
      waitedMs += SWEEP_FULL_PERIOD_MS;
      const isDue = waitedMs >= SWEEP_PERIOD_MS;
      if (!isDue && space.bytes < space.bytesMax) continue;
      this.large.tidy();
      const owners = elements.owners();
      const names = new Set(owners.map(({ name }) => name));
      this.#looked = new Map([...this.#looked].filter(([name]) => names.has(name)));
      for (const owner of owners) {
        if (this.#isLead(owner) && !(await this.#isTidyHere(owner))) await this.#sweep(owner);
        if (this.pause.isStopped) return;
      }
      if (!isDue) continue;
      waitedMs = 0;
      // The head of a large collection is left where all elements have expired.
      for (const owner of elements.takeEmptied()) if (this.#isLead(owner)) await this.#deleteIfEmpty(owner);
    }
  }

  /** Whether the local replica has a live header, and nothing that it hides. The check does not count as a use of the key for eviction. */
  async #isTidyHere(owner: Address): Promise<boolean> {
    const { replica, world } = this.node;
    const looked = this.#looked.get(owner.name);

    return new Promise((resolve) => {
      replica.glance(owner, {
        loaded: (_failure, head) => {
          const nowMs = world.clock.nowMs();
          const [newest] = head === undefined ? [] : foldSiblings(decodeObject(head).siblings, nowMs);
          if (newest?.kind !== LARGE || !isLive(newest, nowMs)) return resolve(false);
          const { elements } = replica;
          elements.hide(owner, decodeHead(newest.value).hidden);
          // The extent is only known if no row has siblings or is hidden in part. Then the counts prove that a sweep would find nothing.
          const isClean = elements.extent(owner, replica.flushedUpTo(owner.db)) !== undefined;
          resolve(!elements.areHidden(owner) && (isClean || looked?.equals(newest.value) === true));
        },
      });
    });
  }

  /** To delete rows is part of what a client has asked for, and frees memory. So only the search for them waits for the governor. */
  async #sweep(owner: Address): Promise<void> {
    const { replica, world } = this.node;
    const { space } = replica;
    let pauseMs = SWEEP_PAUSE_MS;
    for (let step: Step | undefined = FIRST_STEP; step !== undefined; ) {
      const isShort = space.bytes > space.bytesMax * SHORT_SHARE;
      if (isShort || step.hasDeleted) await this.pause.sleep(isShort ? SWEEP_PAUSE_MS : pauseMs);
      else if (!(await this.governor.admit('flushing', ROWS_AT_ONCE))) return;
      if (this.pause.isStopped) return;
      const from: string = step.from;
      step = await this.#withLock(owner, async () => {
        const beganUs = world.clock.monotonicUs();
        const next = await this.#deleteSome(owner, from);
        // Commands on a new value of the key get at least half of the time.
        const tookMs = this.locks.table.isAwaited(owner.name) ? (world.clock.monotonicUs() - beganUs) / 1000 : 0;
        pauseMs = Math.max(SWEEP_PAUSE_MS, tookMs);
        return next;
      });
    }
  }

  #isLead(owner: Address): boolean {
    return isLeader(this.node, owner);
  }

  /** Runs `use` while the key is locked. Undefined: this node may lack committed writes of a strict key. */
  async #withLock<T>(owner: Address, use: () => Promise<T>): Promise<T | undefined> {
    const { strict, table } = this.locks;
    const isStrict = strict.covers(owner);
    if (isStrict && !(await strict.touch(owner))) return this.#giveUp(owner);
    await new Promise<void>((resolve) => table.lock(owner.name, resolve));
    try {
      return isStrict && !strict.leads(owner) ? this.#giveUp(owner) : await use();
    } finally {
      table.unlock(owner.name);
    }
  }

  /** Deletes the key if its collection has no element left. */
  #deleteIfEmpty(owner: Address): Promise<unknown> {
    const { executor, strict } = this.locks;
    if (strict.covers(owner)) return strict.touch(owner);
    return new Promise((resolve) => executor.submit(new CommandsJob(owner, [OPEN_ONLY], resolve), owner));
  }

  /** The row of a strict key. Undefined: it is not in memory, or has expired without a deletion so far. */
  #decidedRow(owner: Address): ObjectBytes | null | undefined {
    const head = this.node.replica.peek(owner);
    if (!head) return head;
    return tidiedValue(head, this.node.world.clock.nowMs()) === undefined ? Buffer.from(head) : undefined;
  }

  /** Deletes some rows, from an element on. Returns where to go on. Undefined: there is no more. */
  async #deleteSome(owner: Address, from: string): Promise<Step | undefined> {
    const node = this.node;
    const keyspace = node.keyspaces.ofRow(owner);
    const isStrict = this.locks.strict.covers(owner);
    let head = isStrict ? this.#decidedRow(owner) : await this.#read(owner, keyspace);
    // Where nothing says that the collection is no more, a replica may have missed its head, and have its elements. So all are asked.
    if (head !== undefined && !isStrict && !isProof(head))
      head = await this.#read(owner, { ...keyspace, r: keyspace.n, sloppy: false });
    // Too few can tell.
    if (head === undefined) return this.#giveUp(owner);
    const hidden = hiddenBy(head, node.world.clock.nowMs()) ?? NOTHING;
    const isOver = this.#overBy(owner, head, hidden, from === '');
    if (isOver === undefined) return undefined;
    // Commands wait for this turn, and an earlier sweep may have left a million tombstones here.
    const page = await node.replica.elements.page(owner, from, ROWS_AT_ONCE).catch(storeFailure);
    if ('code' in page) return this.#giveUp(owner);
    const mint = sweepCounters(node.hybridClock);
    const rows: RowPut[] = [];
    for (const { name, object } of page.elements) {
      const left = without((dot) => isOver(dot, name), object, mint);
      if (left !== undefined) rows.push(madeRow(owner.element(name), left));
    }
    const failure = await new Promise((resolve) => replicate(node, rows, { merges: true }, resolve));
    if (failure !== undefined) return this.#giveUp(owner);
    return page.next === undefined ? undefined : { from: page.next, hasDeleted: rows.length > 0 };
  }

  /** The next sweep goes through all rows again. */
  #giveUp(owner: Address): undefined {
    this.#looked.delete(owner.name);
    return undefined;
  }

  /** The key's own row. Undefined: too few replicas have answered. */
  #read(owner: Address, keyspace: KeyspaceRow): Promise<ObjectBytes | null | undefined> {
    return new Promise((resolve) => {
      const done = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void =>
        resolve(failure === undefined ? (object ? Buffer.from(object) : null) : undefined);
      new GetOperation(this.node, owner, undefined, done, keyspace).start();
    });
  }

  /** Which elements are no more, as the row of their key says. Undefined: all are there. */
  #overBy(
    owner: Address,
    head: ObjectBytes | null,
    hidden: VersionVector,
    isFirst: boolean,
  ): ((dot: Dot, name: string) => boolean) | undefined {
    const { hybridClock, replica, world } = this.node;
    const nowMs = world.clock.nowMs();
    // Counters may be far from the time of day.
    const ageMs = (counter: number): number => hybridClock.ageMs(counter);
    const isLate = (dot: Dot): boolean => waits(hidden, dot) && ageMs(dot.counter) > AHEAD_MS_MAX;
    const [newest] = head === null ? [] : foldSiblings(decodeObject(head).siblings, nowMs);
    if (newest === undefined) {
      // Grown rows keep their old dots, so only the newest row tells how long the header has been missing.
      const newestRow = Math.max(0, ...replica.elements.clock(owner).values());
      return () => ageMs(newestRow) > SWEEP_PERIOD_MS;
    }
    const { kind, tombstone, value, dot, expiryMs } = newest;
    if (tombstone && value.length > 0) {
      const seen = decodeSeen(value);
      return (written) => hasSeen(seen, written) || isLate(written);
    }
    if (!isLive(newest, nowMs)) {
      const expiredForMs = expiryMs === 0 ? Number.POSITIVE_INFINITY : nowMs - expiryMs;
      return (written) => written.counter < dot.counter || ageMs(written.counter) > expiredForMs || isLate(written);
    }
    if (kind === LARGE) {
      const { elements } = replica;
      const areLate = [...elements.clock(owner)].some(([actor, counter]) => isLate({ actor, counter }));
      // What comes later is not hidden.
      const isTidy = this.#looked.get(owner.name)?.equals(value) === true && !(areLate && elements.areHidden(owner));
      if (isFirst && isTidy) return undefined;
      // A head that comes half-way may hide rows that were passed.
      if (isFirst) this.#looked.set(owner.name, Buffer.from(value));
      return (written) => hasSeen(hidden, written) || isLate(written);
    }
    if (head === null || kind !== COLLECTION) return (written) => written.counter < dot.counter || isLate(written);
    // Rows that have grown elsewhere keep their old dots, and may arrive before their header. So age proves nothing here.
    const { clock, elements } = decodeCollection(value);
    const superseded = supersededRows(clockIn(head), clock, replica.elements.clock(owner));
    const names = new Set(elements.map(({ name }) => name));
    return (written, name) => (hasSeen(superseded, written) && !names.has(name)) || isLate(written);
  }
}

/** Whether the row proves the state of a large collection. Replicas with no row, or with a one-row collection, may have missed its header. */
function isProof(head: ObjectBytes | null): boolean {
  return head !== null && newestKind(head) !== COLLECTION;
}
