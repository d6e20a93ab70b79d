/**
 * HOT PATH. A batch is a group of jobs that run in sequence on the same locked keys and commit together. It holds the
 * state of each key (its slot), the locks at every leader, and the undo log for rollback.
 */

import { chunksOf } from '../bytes/chunks.js';
import type { Need } from '../collections/key-command.js';
import { READS_PER_STEP, WORK_MS_MAX } from '../collections/limits.js';
import type { LiveValue } from '../collections/live-value.js';
import { ManyRows } from '../collections/many-rows.js';
import { OneRow, type OneRowCache } from '../collections/one-row.js';
import { listRemoval } from '../collections/row-removal.js';
import { KEEPS_CHANGING } from '../collections/row-source.js';
import { conflict, type Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { isReachable, type Target } from '../placement/target.js';
import { canCheck } from '../quorum/batches/batch-route.js';
import type { BatchSender } from '../quorum/batches/batch-sender.js';
import type { Receipts } from '../quorum/batches/receipts.js';
import { LOCK_LEASE_MS } from '../quorum/eligibility/limits.js';
import { isPrimary, leaderOf, noQuorum, placementOf } from '../quorum/key-placement.js';
import { beforeWriting } from '../quorum/outcome.js';
import { backdatedCounter } from '../quorum/successor.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';
import { Assumptions } from './assumptions.js';
import { BatchClock } from './batch-clock.js';
import { LeaderSample } from './leader-sample.js';
import { COMMIT_MS_MAX, CONFIRMATIONS_MAX, RENEW_MS } from './limits.js';
import type { LockDependencies } from './lock-set.js';
import { LockSet } from './lock-set.js';
import type { LockedKey, LockRequest, WantedKey } from './locked-key.js';
import { LEADER_GONE } from './locked-key.js';
import { reportPassedDeadlines } from './passed-deadlines.js';
import type { RemoteLeaders, RemoteLocks } from './remote-leaders.js';
import { SizeGuard } from './size-guard.js';
import { Slot } from './slot.js';
import type { StrictTransaction } from './strict-keys.js';

/** Another batch holds or awaits one of the keys. */
const LOCKS_TAKEN: Failure = conflict('LocksTaken');

export interface BatchDependencies extends LockDependencies {
  readonly oneRows: OneRowCache;
  readonly remote: RemoteLeaders;
  readonly batches: BatchSender;
  readonly receipts: Receipts;
  readonly databases: Pick<Databases, 'storedNumbers' | 'stamp'>;
  /** The longest value that a client may write. It is the same on all nodes. */
  readonly valueBytesMax: number;
  readonly freeHeapBytes: () => number;
  /** Whether the cluster evicts keys. */
  readonly isCache: () => boolean;
}

/** A slot's state before a write. `length` is the length of the undo log of `live` at that point. */
interface Undo {
  readonly slot: Slot;
  readonly object: ObjectBytes | null;
  readonly oneRow: OneRow | undefined;
  readonly live: LiveValue | undefined;
  readonly length: number;
  /** The size of the written values, which stay in memory until the batch ends. */
  readonly bytes: number;
  /** See `SizeGuard.pageBytes`. */
  readonly pageBytes: number;
  /** The time of the job that wrote. */
  readonly nowMs: number;
}

interface LeaderPart {
  readonly leader: Target;
  readonly wanted: LockRequest[];
}

export class Batch {
  /** Keyed by address name. */
  readonly slots = new Map<string, Slot>();
  /**
   * The slots that were filled from the local replica alone. Another replica must confirm them before the batch takes
   * effect.
   */
  readonly unverified: Slot[] = [];
  /** The keyspace and replica set shared by all unverified slots. */
  #checked: { readonly keyspace: KeyspaceRow; readonly group: number } | undefined;
  #locks: LockSet | undefined;
  /** Set once other nodes take part, as leaders or as voters on strict keys. */
  remote: RemoteLocks | undefined;
  strict: StrictTransaction | undefined;
  /** The leaders from which locks were requested. Complete only if `remote` is set. */
  readonly leaders = new Map<NodeId, Target>();
  /** Set once a large batch has all its keys. Its commit checks their leaders whenever a node announces its view. */
  sample: LeaderSample | undefined;
  readonly guard: SizeGuard;
  readonly clock: BatchClock;
  readonly #undo: Undo[] = [];
  /** How often jobs have lacked the order of a sorted set. */
  orderLoads = 0;
  #assumptions: Assumptions | undefined;
  /** The keyspace of the first key that was locked without waiting. */
  #keyspace: KeyspaceRow | undefined;
  readonly #startedUs: number;
  /** When a lock renewal was last requested, and when all leaders last confirmed one. */
  #renewedUs: number;
  #confirmedUs: number;

  constructor(
    readonly deps: BatchDependencies,
    /**
     * 'tick': the batch shared by the jobs of the current event loop tick. 'checked': it may skip quorum reads, because
     * a replica verifies the versions at commit.
     */
    private readonly kind?: 'tick' | 'checked',
  ) {
    this.guard = new SizeGuard(deps.freeHeapBytes);
    this.clock = new BatchClock(deps.quorum.world.clock);
    if (kind === 'tick') deps.table.tick = { keys: this.slots, adopt: (address) => this.locks.adopt(address) };
    this.#startedUs = this.#renewedUs = this.#confirmedUs = deps.quorum.world.clock.monotonicUs();
  }

  /** The batch's locks in the local lock table. Created lazily, because a tick batch rarely needs them. */
  get locks(): LockSet {
    this.#locks ??= new LockSet(this.deps, this.#startedUs);
    return this.#locks;
  }

  /** Whether this is the current tick's batch, whose locks are not in the lock table yet. */
  get isInTick(): boolean {
    return this.deps.table.tick?.keys === this.slots;
  }

  /** Moves a tick batch's locks into the lock table. Must be called before the batch waits for anything. */
  outlastTick(): void {
    if (this.isInTick) this.deps.table.listTick();
  }

  /** Releases the local locks. The local replica must already have everything that the batch wrote. */
  unlock(): void {
    if (this.isInTick) this.deps.table.tick = undefined;
    (this.kind === 'tick' ? this.#locks : this.locks)?.unlock();
  }

  /** Locks a key without waiting, if this node has it in memory and need not read other replicas first. */
  lockNow(address: Address): Slot | undefined {
    const { reader, table } = this.deps;
    const placement = this.#placementToLock(address);
    const key = placement && reader.readNow(address);
    if (placement === undefined || key === undefined) return undefined;
    if (!(this.isInTick ? table.isUnlisted(address.name) : table.tryLock(address.name))) return undefined;
    if (!this.isInTick) this.locks.adopt(address);
    const slot = this.#addSlot(key, placement.targets[placement.ownPosition], true);
    // A batch that spans several nodes commits only the keys of its `leaders`.
    if (this.remote !== undefined) this.leaders.set(slot.leader.id, slot.leader);
    if (placement.written > 1) this.unverified.push(slot);
    return slot;
  }

  /**
   * Returns the placement if the key can be locked without a quorum read: this node leads it,
   * and either there is no other replica or one can verify the key at commit.
   */
  #placementToLock(address: Address): Placement | undefined {
    const { quorum, strict } = this.deps;
    const keyspace = quorum.keyspaces.ofRow(address);
    const placement = quorum.routes.placement(address.partition, keyspace.n);
    if (!placement.isPrimary || quorum.quorumChanges.affect(address)) return undefined;
    if (this.#locks?.isEnded === true || this.strict !== undefined || (strict.isOn && strict.covers(address)))
      return undefined;
    // Unrelated jobs share the batch of a tick, and none should wait for another's stronger durability.
    this.#keyspace ??= keyspace;
    if (this.kind === 'tick' && keyspace.durability !== this.#keyspace.durability) return undefined;
    if (placement.written > 1 && this.kind !== 'checked') return undefined;
    if (!quorum.leaders.canLead(placement, address)) return undefined;
    if (placement.written === 1) return placement;
    const { group } = placement;
    if (this.#checked === undefined && canCheck(quorum, keyspace, placement)) this.#checked = { keyspace, group };
    return this.#checked?.keyspace === keyspace && this.#checked.group === group ? placement : undefined;
  }

  /**
   * Locks keys at their leaders. 'wait' queues at one leader at a time in a global order, and requires that the batch
   * holds no later locks. 'try' contacts all leaders in parallel, and fails with `LOCKS_TAKEN` instead of waiting.
   * Never rejects.
   */
  async lock(wanted: readonly WantedKey[], mode: 'wait' | 'try', waitMs?: number): Promise<Failure | undefined> {
    const mayLockNow = mode === 'try' || wanted.length === 1;
    const parts = this.#byLeader(mayLockNow ? wanted.filter(({ address }) => !this.lockNow(address)) : wanted);
    if ('code' in parts) return parts;
    if (mayLockNow) this.clock.noteLock();
    if (mode === 'try') return (await Promise.all(parts.map((part) => this.#lockAt(part, mode)))).find(Boolean);
    for (const part of parts.sort((a, b) => (a.leader.id < b.leader.id ? -1 : 1))) {
      const failure = await this.#lockAt(part, mode, waitMs);
      if (failure !== undefined) return failure;
      // Nothing would release further locks of a batch that was aborted meanwhile.
      if (this.#locks?.isEnded === true) return LEADER_GONE;
    }
    return undefined;
  }

  /** The address name of the key for which `lock` is queued, if it is and the leader tells. Never rejects. */
  async awaitedKey(): Promise<string | undefined> {
    return this.#locks?.awaited?.name ?? this.remote?.awaitedKey();
  }

  /** Returns a speculative slot for a key that is not locked yet. */
  assume(address: Address): Slot | undefined {
    this.#assumptions ??= new Assumptions(this.deps.quorum);
    return this.#assumptions.assume(address);
  }

  clearAssumptions(): void {
    this.#assumptions?.clear();
  }

  /**
   * Loads the parts of many-row collections that jobs found missing. Jobs that ran without those parts must be rolled
   * back first. Never rejects.
   */
  load(needs: ReadonlyMap<Slot, readonly Need[]>): Promise<Failure | undefined> {
    return this.whileRenewing(this.#load(needs));
  }

  async #load(needs: ReadonlyMap<Slot, readonly Need[]>): Promise<Failure | undefined> {
    for (const all of needs.values()) if (all.some(({ kind }) => kind === 'order')) this.orderLoads++;
    for (const step of chunksOf(needs, READS_PER_STEP)) {
      const failures = await Promise.all(step.map(([slot, all]) => this.#loadSlot(slot, all)));
      for (const failure of failures) if (failure !== undefined) return beforeWriting(failure);
    }
    return undefined;
  }

  async #loadSlot(slot: Slot, all: readonly Need[]): Promise<Failure | undefined> {
    const { large, quorum } = this.deps;
    if (!slot.isManyRows) return undefined;
    if (large.sync.awaitsFirstDial(slot.address)) await large.sync.afterFirstDials(slot.address);
    slot.orderLoads = this.orderLoads;
    const ofElements = all.filter(({ kind }) => kind !== 'clock' && kind !== 'removal' && kind !== 'dump');
    const loaded = await (ofElements.length === 0
      ? large.completeRowClock(slot)
      : large.load(slot, slot.manyRows, ofElements));
    if (loaded instanceof ManyRows) slot.manyRows = loaded;
    else if (loaded !== undefined) return loaded;
    for (const need of all.filter((each) => each.kind === 'dump')) {
      const bytes = await large.dumps.read(slot, need);
      slot.pieces = new Map(slot.pieces).set(need.id, { number: need.number, bytes });
    }
    if (slot.removal !== undefined || !all.some(({ kind }) => kind === 'removal')) return undefined;
    const source = slot.leaderRows ?? large.localRows(slot.address);
    const removal = await listRemoval(slot, quorum.horizon.of(slot.address), source);
    if ('code' in removal) return removal;
    slot.removal = removal;
    return undefined;
  }

  /** A position in the undo log. */
  get savepoint(): number {
    return this.#undo.length;
  }

  /** The slots in the undo log, including speculative ones. */
  writtenSlots(): ReadonlySet<Slot> {
    return new Set(this.#undo.map(({ slot }) => slot));
  }

  /** Call before the commit. See `ExpiryVerdicts`. */
  reportExpiries(): void {
    reportPassedDeadlines(this.#undo, this.deps.verdicts, this.remote, this.deps.quorum.world.clock);
  }

  rollback(savepoint: number): void {
    for (const { slot, object, oneRow, live, length, bytes, pageBytes } of this.#undo.splice(savepoint).reverse()) {
      this.guard.valueBytes -= bytes;
      this.guard.pageBytes -= pageBytes;
      live?.rollback(length);
      if (live instanceof OneRow) live.deferred = undefined;
      slot.object = object;
      slot.oneRow = oneRow;
    }
  }

  /**
   * Adds an undo entry. Call it before changing a slot, or after a command has extended the log of `live` beyond
   * `length`.
   */
  logWrite(slot: Slot, live?: LiveValue, length = 0, bytes = live?.log.bytesSince(length) ?? 0, pageBytes = 0): void {
    this.guard.valueBytes += bytes;
    this.guard.pageBytes += pageBytes;
    const { object, oneRow, nowMs } = slot;
    this.#undo.push({ slot, object, oneRow, live, length, bytes, pageBytes, nowMs });
  }

  /** Encodes the pending writes of a decoded one-row value into the slot's object. */
  materialize(slot: Slot): Failure | undefined {
    if (slot.oneRow === undefined) return undefined;
    const object = slot.current();
    if (object !== null && 'code' in object) return object;
    if (object !== slot.object) this.#setObject(slot, object);
    return undefined;
  }

  /** Applies a put within the batch. See `UpdateOutcome` for `datedBackUs`. */
  write(
    slot: Slot,
    context: VersionVector | undefined,
    written: readonly Written[],
    datedBackUs?: number,
  ): Failure | undefined {
    const failure = this.materialize(slot);
    if (failure !== undefined) return failure;
    const { quorum } = this.deps;
    const { address, object: before } = slot;
    // Never backdate on a fallback, where an object's age decides whether it is handed off, or for a strict key, where
    // it decides whether the key is reread.
    const isBackdated =
      datedBackUs !== undefined && this.strict === undefined && slot.leaderPosition < placementOf(quorum, address).n;
    const object = slot.successor(
      before,
      context,
      written,
      isBackdated ? backdatedCounter(quorum, address, before, datedBackUs) : undefined,
    );
    return 'code' in object ? object : this.#setObject(slot, object);
  }

  /** Overwrites the key with a single value, and discards its decoded one-row value. */
  replace(slot: Slot, written: Written, counter?: number): Failure | undefined {
    const object = slot.successor(slot.object, undefined, [written], counter);
    return 'code' in object ? object : this.#setObject(slot, object);
  }

  #setObject(slot: Slot, object: ObjectBytes | null): undefined {
    this.logWrite(slot, undefined, 0, object?.length);
    slot.object = object;
    slot.oneRow = undefined;
    return undefined;
  }

  /** Resolves a strict key's siblings, or deletes it if it has expired. Either change commits like a normal write. */
  normalizeStrict(slot: Slot): Failure | undefined {
    const written = this.strict?.normalizingWrite(slot);
    return written && this.replace(slot, written);
  }

  /** A long-running job must call this regularly to renew its locks at other leaders. */
  keepAlive(): void {
    const nowUs = this.deps.quorum.world.clock.monotonicUs();
    const isDue = nowUs - this.#renewedUs >= RENEW_MS * 1000 && nowUs - this.#startedUs <= WORK_MS_MAX * 1000;
    if (isDue) void this.#renew();
  }

  /** Keeps the locks alive until `work` has ended. */
  whileRenewing<T>(work: Promise<T>): Promise<T> {
    const { leaders, world } = this.deps.quorum;
    const timer = world.timers.every(RENEW_MS, () => (leaders.isStopped ? timer.stop() : this.keepAlive()));
    return work.finally(() => timer.stop());
  }

  /** Whether a pass over all its keys would delay other requests. */
  get isLarge(): boolean {
    return this.slots.size > this.deps.quorum.thresholds.keysPerStep;
  }

  /** Whether the locks were confirmed recently enough to commit without renewing them. */
  get isFresh(): boolean {
    return this.#unconfirmedMs <= LOCK_LEASE_MS && this.hasSameLeaders;
  }

  /** Whether other leaders may be about to revoke the locks. A retry is pointless, because it would be just as slow. */
  get isTooSlow(): boolean {
    return this.remote !== undefined && this.#unconfirmedMs > COMMIT_MS_MAX;
  }

  /**
   * Whether all leaders still grant the locks. A leader that briefly lost contact with this node may have revoked them.
   */
  async holdsLocks(): Promise<boolean> {
    for (let left = CONFIRMATIONS_MAX; left > 0 && this.#unconfirmedMs > LOCK_LEASE_MS; left--) {
      if (this.isTooSlow || !(await this.#renew())) return false;
    }
    return !this.isTooSlow && this.hasSameLeaders;
  }

  /** Registers the batch as spanning several nodes. */
  beginRemote(): RemoteLocks {
    if (this.remote !== undefined) return this.remote;
    this.remote = this.deps.remote.begin(this.locks);
    const own = [...this.slots.values()].find(({ leader }) => leader.peer === undefined);
    if (own !== undefined) this.leaders.set(own.leader.id, own.leader);
    return this.remote;
  }

  /**
   * Ends the batch without writing. Pass `discards` to drop the decoded collections if the undo log cannot restore
   * them.
   */
  abort(discards = false): void {
    if (!discards) this.rollback(0);
    else for (const slot of this.slots.values()) slot.oneRow = undefined;
    this.checkIn(() => !discards);
    if (this.remote === undefined) this.unlock();
    else this.remote.abort([...this.leaders.values()]);
  }

  /** Returns the decoded values to their caches. */
  checkIn(isIntact: (slot: Slot, rows: ManyRows) => boolean): void {
    const { large, oneRows } = this.deps;
    // The values of a large batch would only push each other out of the cache.
    const isCached = !this.isLarge;
    for (const slot of this.slots.values()) {
      const { address, object, oneRow, manyRows } = slot;
      if (oneRow !== undefined && object !== null && isCached) oneRows.checkIn(address, object, oneRow);
      if (manyRows !== undefined) large.checkIn(manyRows, manyRows.log.length === 0 && isIntact(slot, manyRows));
      slot.oneRow = slot.manyRows = undefined;
    }
  }

  get #unconfirmedMs(): number {
    return (this.deps.quorum.world.clock.monotonicUs() - this.#confirmedUs) / 1000;
  }

  /** The other nodes at which the batch holds locks. */
  get remoteLeaders(): Peer[] | undefined {
    return this.remote && [...this.leaders.values()].flatMap(({ peer }) => peer ?? []);
  }

  /** Whether this node knows of no reason why a leader would have released the batch's locks. */
  get hasSameLeaders(): boolean {
    if (this.#locks?.isEnded === true || this.remote?.areIntact === false) return false;
    // The only replica of a key is always its leader.
    if (this.kind === 'tick') return true;
    if (this.sample?.isOutdated === true) this.sample = new LeaderSample(this.deps.quorum).add(this.slots.values());
    for (const { address, leader } of this.sample?.slots ?? this.slots.values()) {
      if (leaderOf(this.deps.quorum, address)?.id !== leader.id) return false;
    }
    return true;
  }

  async #renew(): Promise<boolean> {
    const { leaders, world } = this.deps.quorum;
    const sentUs = world.clock.monotonicUs();
    this.#renewedUs = sentUs;
    await leaders.whenReconfirmed();
    if (this.#locks?.isEnded === true || (await this.remote?.areHeld()) === false) return false;
    this.#confirmedUs = Math.max(this.#confirmedUs, this.remote === undefined ? world.clock.monotonicUs() : sentUs);
    return true;
  }

  #byLeader(wanted: readonly WantedKey[]): LeaderPart[] | Failure {
    const { quorum, strict } = this.deps;
    const parts = new Map<NodeId, LeaderPart>();
    for (const { address, reads } of wanted) {
      const leader = leaderOf(quorum, address);
      if (leader === undefined) return noQuorum(quorum, address, false);
      const isStrict = strict.covers(address);
      if (isStrict && this.strict === undefined && this.slots.size === 0 && parts.size === 0) this.#beginStrict();
      if (isStrict !== (this.strict !== undefined) || (isStrict && strict.blocker(address))) return LOCKS_TAKEN;
      const isLocal = leader.peer === undefined;
      // Rows that this node stages on the replicas would not reach a leader behind a relay. Without disk space, this
      // node could not store the rows that it lacks.
      const canSync = isReachable(leader) && !quorum.replica.health.isDiskShort;
      const hasRows = isLocal || (isPrimary(quorum, address) && (isStrict || canSync));
      const rows = isLocal && !isStrict ? undefined : hasRows ? 'own' : 'asked';
      const part = parts.get(leader.id) ?? { leader, wanted: [] };
      part.wanted.push({ address, reads: reads || isStrict, rows, isStrict });
      parts.set(leader.id, part);
    }
    return [...parts.values()];
  }

  #beginStrict(): void {
    const remote = this.beginRemote();
    this.strict = this.deps.strict.begin(remote.id, (leader, isUnsure) => remote.unlock(leader, isUnsure));
  }

  async #lockAt({ leader, wanted }: LeaderPart, mode: 'wait' | 'try', waitMs?: number): Promise<Failure | undefined> {
    const { peer } = leader;
    const remote = peer && this.beginRemote();
    if (peer === undefined && mode === 'try' && !this.locks.areFree(wanted)) return LOCKS_TAKEN;
    this.leaders.set(leader.id, leader);
    const granted = await (remote && peer ? remote.lock(peer, wanted, mode) : this.locks.lock(wanted, waitMs));
    if (granted === undefined) return mode === 'try' ? LOCKS_TAKEN : LEADER_GONE;
    if ('code' in granted) return granted;
    if (this.strict?.addGrant(leader, granted.epochConfig) === false) return LEADER_GONE;
    this.clock.noteLock(granted.nowMs);
    for (const [at, key] of granted.keys.entries()) {
      const slot = this.#addSlot(key, leader, wanted[at].reads);
      // A flush has followed the read, or has reached only one of the two nodes so far.
      if (slot.isFlushed) return KEEPS_CHANGING;
      if (peer !== undefined && wanted[at].rows === 'asked') slot.leaderRows = remote?.rowsAt(peer, key);
      const failure = this.guard.refusal(this.slots.size) ?? (slot.isAssumed ? undefined : this.normalizeStrict(slot));
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  #addSlot(key: LockedKey, leader: Target, isRead: boolean): Slot {
    const slot = this.#assumptions?.confirm(key, leader) ?? new Slot(this.deps.quorum, key, leader, isRead);
    this.slots.set(key.address.name, slot);
    this.guard.valueBytes += key.object?.length ?? 0;
    if (key.object === null && leader.peer !== undefined) {
      this.#assumptions ??= new Assumptions(this.deps.quorum);
      this.#assumptions.recordActor(leader, key.actor);
    }
    return slot;
  }
}
