/**
 * Deletes expired elements, and the element rows of collections that were deleted, expired or overwritten. Clients
 * already cannot see these rows. The key's leader sweeps them in the background, locking the key for each step.
 * Elements added concurrently on other nodes survive.
 */

import { BackgroundLoop } from '../../background/loop.js';
import { Passes } from '../../background/passes.js';
import type { Throttle } from '../../background/throttle.js';
import { addTo } from '../../bytes/add-to.js';
import { forgottenBefore, supersededRows } from '../../collections/conversion.js';
import { hiddenBy, valueOwningRows } from '../../collections/element-rows.js';
import type { KeyCommand } from '../../collections/key-command.js';
import { mayHaveRows } from '../../collections/key-state.js';
import type { LargeCollections } from '../../collections/large-collections.js';
import { GROWTH_ROWS_PER_STEP } from '../../collections/limits.js';
import { findMissedHeader } from '../../collections/missed-rows.js';
import { seenPart } from '../../collections/pending-rows.js';
import { storeFailure } from '../../collections/row-source.js';
import { expiredField, newestClientWrite, sweepCounters, withoutObsolete } from '../../collections/row-tombstones.js';
import type { Executor } from '../../executor/executor.js';
import type { ExpiryVerdicts } from '../../executor/expiry-verdicts.js';
import { CommandsJob } from '../../executor/jobs.js';
import type { LockDependencies } from '../../executor/lock-set.js';
import type { Failure } from '../../failure.js';
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { GetOperation } from '../../quorum/get.js';
import { confirmLeadership, isLeader } from '../../quorum/key-placement.js';
import { replicate } from '../../quorum/replicate.js';
import { finalRow, type RowPut } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import { isRegular } from '../../storage/counts/collection-counts.js';
import { normalizedValue } from '../../updates/strict-value.js';
import { clockIn, decodeObject, type ObjectBytes } from '../../versioning/codec.js';
import { decodeCollection, decodeSeen } from '../../versioning/collection.js';
import { isDeleted } from '../../versioning/deletion-floor.js';
import { hasKind, siblingCount, someHistory } from '../../versioning/encoded.js';
import { firstExpiryMs } from '../../versioning/expired.js';
import { COLLECTION, LARGE } from '../../versioning/kinds.js';
import { decodeHeader } from '../../versioning/large-collection.js';
import { hasMergedBase, withoutSettledBase } from '../../versioning/merging/base.js';
import { historyOf, refersToRows } from '../../versioning/merging/history.js';
import type { Sibling } from '../../versioning/object.js';
import { covers, type Dot, isLive, type VersionVector } from '../../versioning/object.js';
import { awaitsHeader, EVERY_ACTOR, withoutCutoff } from '../../versioning/staged-rows.js';
import { HashDeadlines } from './hash-deadlines.js';
import {
  BASE_RECHECK_MS,
  DELETED_POLL_MS,
  RECOUNTED_ROWS_MAX,
  STOP_MS_MAX,
  SWEEP_FULL_PERIOD_MS,
  SWEEP_PAUSE_MS,
  SWEEP_PERIOD_MS,
} from './limits.js';
import { isHeaderOverdue, sparedFilter } from './pending-headers.js';
import { SettledKeys } from './settled-keys.js';
import { SweepPace, SweepPool } from './sweep-pace.js';

const NOTHING: VersionVector = new Map();

/** The rows that a step has examined and deleted, and the element at which the sweep resumes, unless it has ended. */
interface Step {
  readonly examined: number;
  readonly deleted: number;
  readonly next: string | undefined;
}

interface SweptHeader {
  readonly owner: Address;
  readonly header: Buffer;
  /** The result of `#newestOverdue` when the sweep began. */
  readonly overdue: number;
}

const ENDED: Step = { examined: 0, deleted: 0, next: undefined };

/** A no-op command that loads the collection. Its job deletes the key if the collection is empty. */
const OPEN_ONLY: KeyCommand = {
  bytes: Buffer.alloc(0),
  argumentCount: 0,
  type: undefined,
  merges: false,
  visitsAll: false,
  need: () => ({ kind: 'names', names: [], isLookup: false }),
  run: () => Buffer.alloc(0),
};

/** Like `OPEN_ONLY`, but loads the elements, because the count of rows includes expired fields. */
const LOAD_ONLY: KeyCommand = { ...OPEN_ONLY, need: () => ({ kind: 'all' }) };

/** The dependencies that the sweep needs to serialise its work with client jobs on the same key. */
interface SweepLocks extends Pick<LockDependencies, 'reader' | 'strict' | 'table'> {
  readonly executor: Executor;
  readonly verdicts: ExpiryVerdicts;
}

export class ElementSweep extends BackgroundLoop {
  /** The header with which each large collection was last swept. An unchanged header needs no new sweep. */
  readonly #sweptHeaders = new Map<string, SweptHeader>();
  readonly #pace: SweepPace;
  readonly #settled: SettledKeys;
  readonly #deadlines = new HashDeadlines();
  readonly #fieldPasses = new Passes(this.pause);
  readonly #hashPasses = new Passes(this.pause);
  /** Empty collections whose headers stay until the earlier writes of other sites have arrived. */
  readonly #emptied = new Map<string, { readonly owner: Address; readonly at: number }>();

  constructor(
    private readonly node: QuorumDependencies,
    private readonly large: LargeCollections,
    private readonly locks: SweepLocks,
    throttle: Throttle,
  ) {
    super(node.world.timers);
    this.#pace = new SweepPace(throttle, node.world.timers, node.replica.elements);
    this.#settled = new SettledKeys(node);
    node.replica.expired.onExpiringField = (owner, ms) => this.#deadlines.note(owner, ms, node.world.clock.nowMs());
  }

  /** Deletes the expired fields that the expiry sweep has found, and the hashes that have no others. */
  async expireNow(): Promise<void> {
    await this.#fieldPasses.request();
    await this.#hashPasses.request();
  }

  protected async run(): Promise<void> {
    await this.node.replica.whenWarm();
    const sweeps = Promise.all([
      this.#withPool((pool) => this.#sweepAll(pool)),
      this.#withPool((pool) => this.#sweepDeleted(pool)),
      this.#withPool((pool) => this.#sweepExpired(pool)),
      this.#withPool((pool) => this.#sweepEmptied(pool)),
      this.#sweepDueHashes(),
      this.#packCounts(),
    ]);
    // Bound the wait at shutdown: a transaction may never release a lock that the sweep is waiting for.
    await Promise.race([sweeps, this.pause.whenStoppedFor(STOP_MS_MAX)]);
  }

  /** Resolves once `loop` and its tasks have ended, and rejects as soon as one of them throws. */
  #withPool(loop: (pool: SweepPool) => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const pool = new SweepPool(this.pause, reject);
      loop(pool)
        .then(() => pool.whenBelow(1))
        .then(resolve, reject);
    });
  }

  async #packCounts(): Promise<void> {
    while (await this.pause.sleep(SWEEP_PERIOD_MS)) {
      for (const _step of this.node.replica.elements.upkeep.packAll())
        if (!(await this.pause.sleep(SWEEP_PAUSE_MS))) return;
    }
  }

  /**
   * Deletes expired elements through the leader. If each replica dropped them independently, replicas would disagree on
   * the collection's contents.
   */
  async #sweepExpired(pool: SweepPool): Promise<void> {
    const { expired } = this.node.replica;
    while (await this.#fieldPasses.sleep(DELETED_POLL_MS)) {
      // The pool would skip a hash that an earlier pass is still sweeping.
      if (this.#fieldPasses.isAwaited) await pool.whenBelow(1);
      const byOwner = new Map<string, Address[]>();
      for (const element of expired.takeElements()) {
        const { owner } = element;
        addTo(byOwner, owner.name, element);
      }
      for (const [name, elements] of byOwner) await pool.add(name, () => this.#sweepFields(elements));
      if (this.#fieldPasses.isAwaited) await pool.whenBelow(1);
    }
  }

  async #sweepFields(elements: readonly Address[]): Promise<void> {
    const [{ owner }] = elements;
    for (let at = 0; at < elements.length && this.#isLeader(owner); at += GROWTH_ROWS_PER_STEP) {
      const batch = elements.slice(at, at + GROWTH_ROWS_PER_STEP);
      const deleted = await this.#step(owner, batch.length, () => this.#deleteExpired(batch));
      if (this.pause.isStopped || !(await this.#pace.pay('expiry', batch.length, deleted ?? 0))) return;
    }
    const isEmptied = this.node.replica.elements.knownSummary(owner)?.count === 0;
    if (isEmptied && this.#isLeader(owner)) await this.#deleteIfEmpty(owner);
  }

  /**
   * Deletes the hashes whose last field has expired. Deleting their rows first would take long, because it is
   * throttled.
   */
  async #sweepDueHashes(): Promise<void> {
    const { replica, world } = this.node;
    while (await this.#hashPasses.sleep(DELETED_POLL_MS)) {
      for (const { owner, fields } of this.#deadlines.takeDue(world.clock.nowMs())) {
        if (this.pause.isStopped) return;
        // A hash is loaded only if all its fields may have a TTL. The writes that set them then pay for the load.
        const mayBeEmpty = fields >= (replica.elements.knownSummary(owner)?.count ?? Number.POSITIVE_INFINITY);
        if (mayBeEmpty && this.#isLeader(owner)) await this.#deleteIfEmpty(owner, LOAD_ONLY);
      }
    }
  }

  /** Returns the number of deleted rows. */
  async #deleteExpired(elements: readonly Address[]): Promise<number> {
    const { horizon, replica, world } = this.node;
    const [{ owner }] = elements;
    // The TTL of a field also ends its versions in a small sibling, so it must be kept for as long as that is.
    const isOnlyVersion = this.locks.strict.covers(owner) || (await this.locks.reader.consolidate(owner));
    const renewable = isOnlyVersion ? replica.expiry.renewable(elements[0]) : 0;
    const nowMs = world.clock.nowMs();
    const hidden = hiddenBy(replica.peek(owner) ?? null, nowMs) ?? NOTHING;
    const sparesPending = hidden !== NOTHING || horizon.mayConflict(owner);
    const rows = elements.flatMap((address): RowPut[] => {
      const stored = replica.peek(address) ?? null;
      const object = sparesPending ? seenPart(stored, hidden).row : stored;
      const written = object && expiredField(object, hidden, nowMs, renewable);
      // The context covers only the expired version, so concurrent writes survive.
      return object && written ? [{ address, context: decodeObject(object).clock, written: [written] }] : [];
    });
    if (rows.length === 0) return 0;
    const failure = await new Promise((resolve) => replicate(this.node, rows, {}, resolve));
    return failure === undefined ? rows.length : 0;
  }

  /** Deletes the rows of collections that were just deleted. */
  async #sweepDeleted(pool: SweepPool): Promise<void> {
    const { pendingSweeps } = this.large;
    while (await this.pause.sleep(DELETED_POLL_MS)) {
      for (const [name, owner] of pendingSweeps) {
        if (this.pause.isStopped) return;
        // A key that is deleted again during its sweep rejoins the queue.
        if (pool.has(name)) continue;
        pendingSweeps.delete(name);
        if (this.#isLeader(owner)) await pool.add(name, () => this.#sweep(owner));
      }
    }
  }

  async #sweepAll(pool: SweepPool): Promise<void> {
    const { replica, world } = this.node;
    const { elements, space } = replica;
    for (let waitedMs = 0; await this.pause.sleep(SWEEP_FULL_PERIOD_MS);) {
      waitedMs += SWEEP_FULL_PERIOD_MS;
      const isDue = waitedMs >= SWEEP_PERIOD_MS;
      if (!isDue && !space.isFull) continue;
      this.large.prune();
      const nowMs = world.clock.nowMs();
      const isKept = (owner: Address): boolean => elements.upkeep.isDue(owner, nowMs);
      for (const [name, { owner }] of this.#sweptHeaders) if (!isKept(owner)) this.#sweptHeaders.delete(name);
      this.#settled.retain(isKept);
      for (const owner of elements.upkeep.due(nowMs)) {
        await pool.add(owner.name, () => this.#visit(owner));
        if (this.pause.isStopped) return;
      }
      if (isDue) waitedMs = 0;
    }
  }

  /** A large collection whose elements have all expired, or were removed at several sites, still has a header. */
  async #sweepEmptied(pool: SweepPool): Promise<void> {
    const { hybridClock, replica, site } = this.node;
    while (await this.pause.sleep(SWEEP_PERIOD_MS)) {
      for (const owner of replica.elements.takeEmptied())
        this.#emptied.set(owner.name, { owner, at: hybridClock.nowUs() });
      for (const [name, { owner, at }] of this.#emptied) {
        if (at >= site.horizonOf(owner)) continue;
        this.#emptied.delete(name);
        if (this.#isLeader(owner)) await pool.add(name, () => this.#deleteIfEmpty(owner));
      }
      // `takeEmptied` forgets the clocks that these tasks need.
      await pool.whenBelow(1);
    }
  }

  /** Every replica checks its own rows, so that it need not visit a clean collection again. Only the leader sweeps. */
  async #visit(owner: Address): Promise<void> {
    const { elements } = this.node.replica;
    if (this.#dropSettledBase(owner) === 'not absorbed') {
      await this.#deleteIfEmpty(owner);
      this.#dropSettledBase(owner);
    }
    if (!(await this.#isCleanLocally(owner))) {
      if (this.#isLeader(owner)) await this.#sweep(owner);
      await this.#recount(owner);
      // The first pass after a start sweeps every collection, and must not keep all their headers until it ends.
      if (this.#sweptHeaders.has(owner.name) && !this.pause.isStopped) await this.#isCleanLocally(owner);
    }
    if (!elements.upkeep.isDue(owner, this.node.world.clock.nowMs())) this.#sweptHeaders.delete(owner.name);
    elements.upkeep.pack(owner);
  }

  /** Only the leader drops a merged base, after applying it. Other replicas keep it, because they may take over. */
  #dropSettledBase(owner: Address): 'not absorbed' | undefined {
    let isAbsorbed = true;
    this.node.replica.shrink(owner, (header) => {
      const shrunk = withoutSettledBase(header, this.#settledUpTo(owner));
      if (!hasMergedBase(header)) return shrunk;
      if (!this.#isLeader(owner)) return header;
      isAbsorbed = this.locks.reader.isAbsorbed(owner, header);
      return isAbsorbed ? shrunk : header;
    });
    return isAbsorbed ? undefined : 'not absorbed';
  }

  /** After a start or a flush, only a count can show that a collection is clean or gone. */
  async #recount(owner: Address): Promise<void> {
    const { elements } = this.node.replica;
    const rows = elements.knownRows(owner) ?? GROWTH_ROWS_PER_STEP;
    if (this.pause.isStopped || elements.knownSummary(owner) !== undefined || rows > RECOUNTED_ROWS_MAX) return;
    await this.#pace.run(rows, async () => this.pause.isStopped || elements.summary(owner).catch(storeFailure));
    await this.#pace.pay('flushing', Math.min(rows, elements.knownRows(owner) ?? rows), 0);
  }

  #settledUpTo(owner: Address): number {
    return this.node.horizon.settling(owner, this.node.hybridClock.nowUs()).settled;
  }

  /**
   * Whether the local replica has a live collection header and no element rows that the header has logically deleted.
   * The check does not count as an access for eviction.
   */
  #isCleanLocally(owner: Address): Promise<boolean> {
    return new Promise((resolve) => {
      this.node.replica.readWithoutCaching(owner, {
        loaded: (_failure, header) => resolve(header !== undefined && this.#checkClean(owner, header)),
      });
    });
  }

  #checkClean(owner: Address, header: ObjectBytes): boolean {
    const { replica, world } = this.node;
    const { elements } = replica;
    const nowMs = world.clock.nowMs();
    const newest = this.#valueOwningRows(owner, header, nowMs);
    if (newest?.kind !== LARGE || !isLive(newest, nowMs)) return false;
    const { hidden } = decodeHeader(newest.value);
    // On another replica, a command may be counting the rows under a newer header that it has from the leader.
    const isCurrent = siblingCount(header) === 1 && covers(hidden, elements.upkeep.peek(owner)?.hidden ?? NOTHING);
    if (!isCurrent && !this.#isLeader(owner)) return false;
    elements.hide(owner, hidden);
    if (elements.hasHidden(owner)) return false;
    // If no row has siblings or is partly deleted, the counts prove that there is nothing to sweep.
    if (!isRegular(elements.extent(owner, replica.flushedUpTo(owner.db)))) return this.#wasSwept(owner, newest.value);
    elements.upkeep.markClean(owner, this.#nextVisitMs(owner, header, nowMs));
    return true;
  }

  /** When time alone can give the sweep work in a clean collection. Concurrent headers are checked in every pass. */
  #nextVisitMs(owner: Address, header: ObjectBytes, nowMs: number): number {
    if (siblingCount(header) > 1) return 0;
    const expiryMs = firstExpiryMs(header) || Number.POSITIVE_INFINITY;
    if (withoutSettledBase(header, Number.POSITIVE_INFINITY) === header) return expiryMs;
    const isSettled = withoutSettledBase(header, this.#settledUpTo(owner)) !== header;
    return isSettled ? Math.min(expiryMs, nowMs + BASE_RECHECK_MS) : 0;
  }

  #wasSwept(owner: Address, header: Buffer): boolean {
    const swept = this.#sweptHeaders.get(owner.name);
    // The counts do not show an abandoned version in a row that also has a visible one.
    return swept?.header.equals(header) === true && this.#newestOverdue(owner, header) <= swept.overdue;
  }

  /** The highest counter of the staged rows whose own header is overdue, or 0. */
  #newestOverdue(owner: Address, header: Buffer): number {
    const { hidden } = decodeHeader(header);
    const dots = Array.from(this.node.replica.elements.clock(owner), ([actor, counter]) => ({ actor, counter }));
    const overdue = dots.filter((dot) => awaitsHeader(hidden, dot) && isHeaderOverdue(this.node, owner, dot));
    return Math.max(0, ...overdue.map(({ counter }) => counter));
  }

  /** Only scanning is throttled. Deleting rows is not, because it completes a client's command and frees memory. */
  async #sweep(owner: Address): Promise<void> {
    // Opening the key restores the header of rows that have arrived after a deletion, or deletes it if it is empty.
    if (await this.#needsOpening(owner)) await this.#deleteIfEmpty(owner);
    for (let next: string | undefined = ''; next !== undefined;) {
      const from: string = next;
      const wanted = this.node.replica.elements.knownRows(owner) ?? GROWTH_ROWS_PER_STEP;
      const use = (rows: number) => this.#deletePages(owner, from, rows, this.node.hybridClock.next());
      const step: Step = (await this.#step(owner, wanted, use)) ?? ENDED;
      if (!this.node.replica.space.isTight && !(await this.#pace.pay('flushing', step.examined, step.deleted))) return;
      next = step.next;
    }
  }

  /** Runs `use` at the sweep's pace with the key locked, and then pauses. Returns undefined if it could not run. */
  #step<T>(owner: Address, wanted: number, use: (rows: number) => Promise<T>): Promise<T | undefined> {
    const { clock } = this.node.world;
    return this.#pace.run(wanted, async (rows) => {
      if (this.pause.isStopped) return undefined;
      let blockedMs = 0;
      const result = await this.#withLock(owner, async () => {
        const beganUs = clock.monotonicUs();
        const used = await use(rows);
        if (this.locks.table.isAwaited(owner.name)) blockedMs = (clock.monotonicUs() - beganUs) / 1000;
        return used;
      });
      // If commands are waiting, leave them the lock at least half of the time.
      await this.pause.sleep(Math.max(SWEEP_PAUSE_MS, this.node.replica.space.isTight ? 0 : blockedMs));
      return result;
    });
  }

  /** Sweeps enough pages for `rows` rows, but stops after one that had nothing to delete. */
  async #deletePages(owner: Address, from: string, rows: number, lockedAt: number): Promise<Step> {
    const page = (await this.#deletePage(owner, from, lockedAt)) ?? ENDED;
    if (rows <= GROWTH_ROWS_PER_STEP || page.deleted === 0 || page.next === undefined || this.pause.isStopped)
      return page;
    const rest = await this.#deletePages(owner, page.next, rows - GROWTH_ROWS_PER_STEP, lockedAt);
    return { examined: page.examined + rest.examined, deleted: page.deleted + rest.deleted, next: rest.next };
  }

  /** Whether a deletion awaits rows, or a concurrent TTL may have hidden all of them. */
  #needsOpening(owner: Address): Promise<boolean> {
    const { replica, world } = this.node;
    const isNeeded = (object: ObjectBytes): boolean =>
      mayHaveRows(object)
        ? hiddenBy(object, world.clock.nowMs())?.has(EVERY_ACTOR) === true &&
          !replica.elements.knownSummary(owner)?.count
        : someHistory(object, refersToRows);
    return new Promise((resolve) => {
      replica.readWithoutCaching(owner, {
        loaded: (_failure, object) => resolve(object !== undefined && isNeeded(object)),
      });
    });
  }

  #valueOwningRows(owner: Address, header: ObjectBytes | null, nowMs: number): Sibling | undefined {
    return valueOwningRows(header, nowMs, this.node.keyspaces.ofRow(owner).reconcile !== 'newest');
  }

  #isLeader(owner: Address): boolean {
    return isLeader(this.node, owner) && this.node.site.writeRefusal(owner) === undefined;
  }

  /**
   * Runs `use` with the key locked. Returns undefined instead unless this node is the confirmed leader. A job could
   * otherwise hold the lock at another node, and its staged rows would look abandoned.
   */
  async #withLock<T>(owner: Address, use: () => Promise<T>): Promise<T | undefined> {
    const { strict, table, verdicts } = this.locks;
    const isStrict = strict.covers(owner);
    if (isStrict && !(await strict.touch(owner))) return this.#abort(owner);
    await new Promise<void>((resolve) => table.lock(owner.name, resolve));
    try {
      const leads = isStrict ? strict.isLeader(owner) : await confirmLeadership(this.node, owner);
      if (!leads) return this.#abort(owner);
      verdicts.noteRead(owner);
      // The sweep renews nothing, so every expiry that it finds from now on stands.
      if (verdicts.areWanted) verdicts.notePassed(owner, Number.POSITIVE_INFINITY);
      return await use();
    } finally {
      table.unlock(owner.name);
    }
  }

  /** Deletes the key if its collection has no element left. */
  #deleteIfEmpty(owner: Address, open = OPEN_ONLY): Promise<unknown> {
    const { executor, strict } = this.locks;
    if (strict.covers(owner)) return strict.touch(owner);
    return new Promise((resolve) => executor.submit(new CommandsJob(owner, [open], resolve), owner));
  }

  /**
   * Returns the header row of a strict key, or undefined if it is not in memory, or has expired but is not yet deleted.
   */
  #decidedRow(owner: Address): ObjectBytes | null | undefined {
    const header = this.node.replica.peek(owner);
    if (!header) return header;
    return normalizedValue(header, this.node.world.clock.nowMs()) === undefined ? Buffer.from(header) : undefined;
  }

  /**
   * Deletes the obsolete rows of one page, starting at element `from`. Returns undefined if there is nothing to
   * sweep, or if the sweep was aborted.
   */
  async #deletePage(owner: Address, from: string, lockedAt: number): Promise<Step | undefined> {
    const node = this.node;
    const keyspace = node.keyspaces.ofRow(owner);
    const isStrict = this.locks.strict.covers(owner);
    let header = isStrict ? this.#decidedRow(owner) : await this.#read(owner, keyspace);
    // A replica may have the elements but have missed the header. Unless the row is conclusive, read all N replicas.
    if (header !== undefined && !isStrict && !isConclusive(header))
      header = await this.#read(owner, { ...keyspace, r: keyspace.n, sloppy: false });
    // The header could not be determined.
    if (header === undefined) return this.#abort(owner);
    const hidden = withoutCutoff(hiddenBy(header, node.world.clock.nowMs()) ?? NOTHING);
    const isObsolete = this.#obsoleteFilter(owner, header, hidden, from === '');
    if (isObsolete === undefined) return undefined;
    if (!isStrict && (await this.#mayAwaitHandoff(owner, header))) return this.#abort(owner);
    // Read only one page: commands are waiting for the lock, and an earlier sweep may have left a million tombstones
    // here.
    const page = await node.replica.elements.page(owner, from, GROWTH_ROWS_PER_STEP).catch(storeFailure);
    if ('code' in page) return this.#abort(owner);
    const isSpared = sparedFilter(node, owner, header, hidden, lockedAt);
    const mint = sweepCounters(node.hybridClock);
    const rows: RowPut[] = [];
    for (const { name, object } of page.elements) {
      const left = withoutObsolete((dot) => isObsolete(dot, name) && !isSpared(dot), object, mint);
      if (left !== undefined) rows.push(finalRow(owner.element(name), left));
    }
    const failure = await new Promise((resolve) => replicate(node, rows, { merges: true }, resolve));
    if (failure !== undefined) return this.#abort(owner);
    return { examined: page.elements.length, deleted: rows.length, next: page.next };
  }

  /**
   * Under a full clock, the rows of unknown actors count as obsolete. Their header may still be on a fallback, though.
   */
  async #mayAwaitHandoff(owner: Address, header: ObjectBytes | null): Promise<boolean> {
    if (header === null || isConclusive(header)) return false;
    const keyClock = clockIn(header);
    return (
      keyClock.size >= this.node.clockEntriesMax &&
      (await findMissedHeader(this.node, owner, keyClock)).missed !== 'none'
    );
  }

  /** Aborts the sweep of a key, so that the next sweep rescans all its rows. */
  #abort(owner: Address): undefined {
    this.#sweptHeaders.delete(owner.name);
    return undefined;
  }

  /** Reads the key's header row. Returns undefined if the quorum read fails. */
  #read(owner: Address, keyspace: KeyspaceRow): Promise<ObjectBytes | null | undefined> {
    return new Promise((resolve) => {
      const done = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void =>
        resolve(failure === undefined ? (object ? Buffer.from(object) : null) : undefined);
      new GetOperation(this.node, owner, undefined, done, keyspace).start();
    });
  }

  /**
   * Returns a predicate for the element writes that the header makes obsolete, or undefined if there is nothing to
   * sweep.
   */
  #obsoleteFilter(
    owner: Address,
    header: ObjectBytes | null,
    hidden: VersionVector,
    isFirst: boolean,
  ): ((dot: Dot, name: string) => boolean) | undefined {
    const { horizon, hybridClock, replica, world } = this.node;
    const nowMs = world.clock.nowMs();
    const isLate = (dot: Dot): boolean => awaitsHeader(hidden, dot) && isHeaderOverdue(this.node, owner, dot);
    const newest = this.#valueOwningRows(owner, header, nowMs);
    const hidesByClock = newest?.tombstone ? newest.value.length > 0 : newest?.kind === LARGE && isLive(newest, nowMs);
    if (!hidesByClock && !this.#settled.isSettled(owner, header, !isFirst)) return undefined;
    if (newest === undefined) {
      // Rows created by splitting a one-row collection keep their old dots, so only the newest row shows how long the
      // header has been missing.
      const newestRow = newestClientWrite(replica.elements.clock(owner));
      return () => hybridClock.ageMs(newestRow) > SWEEP_PERIOD_MS;
    }
    const { kind, tombstone, value, dot, expiryMs } = newest;
    if (tombstone && value.length > 0) {
      const seen = decodeSeen(value);
      return (written) => isDeleted(seen, written) || isLate(written);
    }
    if (!isLive(newest, nowMs)) {
      // Counters may differ widely from wall-clock time, so get their age from the hybrid clock.
      const expiredForMs = expiryMs === 0 ? Number.POSITIVE_INFINITY : nowMs - expiryMs;
      return (written) =>
        written.counter < dot.counter || hybridClock.wallAgeMs(written.counter) > expiredForMs || isLate(written);
    }
    if (kind === LARGE) {
      const { elements } = replica;
      const overdue = this.#newestOverdue(owner, value);
      // An unchanged header does not hide rows that were written after the last sweep.
      const isTidy = this.#wasSwept(owner, value) && !(overdue > 0 && elements.hasHidden(owner));
      if (isFirst && isTidy) return undefined;
      // Record the header only in the first step: one that arrives mid-sweep may hide rows that were already scanned.
      if (isFirst) this.#sweptHeaders.set(owner.name, { owner, header: Buffer.from(value), overdue });
      return (written) => isDeleted(hidden, written) || isLate(written);
    }
    if (header === null || kind !== COLLECTION) return (written) => written.counter < dot.counter || isLate(written);
    // If another node has split this collection into rows, they keep their old dots and may arrive before their header.
    // Age therefore proves nothing here.
    const { clock, elements } = decodeCollection(value);
    const keyClock = clockIn(header);
    const before = forgottenBefore(this.node, owner, keyClock, historyOf(newest)?.born ?? 0);
    const superseded = supersededRows(keyClock, clock, replica.elements.clock(owner), before, horizon.of(owner));
    const names = new Set(elements.map(({ name }) => name));
    return (written, name) => (isDeleted(superseded, written) && !names.has(name)) || isLate(written);
  }
}

/**
 * Whether the key's row is reliable evidence of a many-row collection's state. A replica with no row, or with a one-row
 * collection, may simply have missed the header.
 */
function isConclusive(header: ObjectBytes | null): boolean {
  return header !== null && !hasKind(header, COLLECTION);
}
