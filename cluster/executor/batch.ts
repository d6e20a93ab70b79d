/**
 * HOT PATH. Jobs that run one after the other on the same locked keys, and commit together. The batch holds the slots, the locks at every
 * leader, and the undo log.
 */

import type { Need } from '../collections/key-command.js';
import { WORK_MS_MAX } from '../collections/limits.js';
import type { LiveValue } from '../collections/live-value.js';
import { ManyRows } from '../collections/many-rows.js';
import { OneRow, type OneRowCache } from '../collections/one-row.js';
import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Target } from '../placement/target.js';
import type { BatchSender } from '../quorum/batches/batch-sender.js';
import type { Receipts } from '../quorum/batches/receipts.js';
import { HELD_MS } from '../quorum/eligibility/limits.js';
import { isPrimary, leaderOf, noQuorum, placementOf } from '../quorum/key-placement.js';
import { beforeWriting } from '../quorum/outcome.js';
import { counterDatedBack } from '../quorum/successor.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Written } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import { Assumptions } from './assumptions.js';
import { COMMIT_MS_MAX, RENEW_MS, TRANSACTION_KEYS_MAX } from './limits.js';
import type { LockDependencies } from './lock-set.js';
import { LockSet } from './lock-set.js';
import type { LockedKey, LockRequest, WantedKey } from './locked-key.js';
import { LEADER_GONE } from './locked-key.js';
import type { RemoteLeaders, RemoteLocks } from './remote-leaders.js';
import { Slot } from './slot.js';
import type { StrictTransaction } from './strict-keys.js';

/** Another batch holds or awaits one of the keys. */
export const LOCKS_TAKEN: Failure = { code: 'Overloaded', reason: 'other transactions have its keys' };

export interface BatchDependencies extends LockDependencies {
  readonly oneRows: OneRowCache;
  readonly remote: RemoteLeaders;
  readonly batches: BatchSender;
  readonly receipts: Receipts;
  readonly databases: Pick<Databases, 'stored'>;
  /** The longest value that a client may write. It is the same on all nodes. */
  readonly valueBytesMax: number;
  /** Whether the cluster evicts keys. */
  readonly isCache: () => boolean;
}

/** The state of a slot before a write. `live` is the value whose log had `length` entries. */
interface Undo {
  readonly slot: Slot;
  readonly object: ObjectBytes | null;
  readonly oneRow: OneRow | undefined;
  readonly live: LiveValue | undefined;
  readonly length: number;
}

interface LeaderPart {
  readonly leader: Target;
  readonly wanted: LockRequest[];
}

export class Batch {
  /** By address name. */
  readonly slots = new Map<string, Slot>();
  /** The slots that were filled from the local replica alone. Another replica must confirm them before the batch takes effect. */
  readonly unread: Slot[] = [];
  /** The keyspace and the replica set of these. */
  #checked: { readonly keyspace: KeyspaceRow; readonly group: number } | undefined;
  #locks: LockSet | undefined;
  /** Set once other nodes take part, as leaders or as voters on strict keys. */
  remote: RemoteLocks | undefined;
  strict: StrictTransaction | undefined;
  /** Every leader that was asked for locks, unless `remote` is undefined. */
  readonly leaders = new Map<NodeId, Target>();
  readonly #undo: Undo[] = [];
  #assumptions: Assumptions | undefined;
  /** The keyspace of the first key that was locked without waiting. */
  #keyspace: KeyspaceRow | undefined;
  readonly #startedUs: number;
  /** When the leaders were last asked whether the locks hold, and when all had last confirmed it. */
  #renewedUs: number;
  #confirmedUs: number;

  constructor(
    readonly around: BatchDependencies,
    /** `tick`: the batch of the running tick. `checked`: it may skip quorum reads. */
    private readonly kind?: 'tick' | 'checked',
  ) {
    if (kind === 'tick') around.table.tick = { keys: this.slots, adopt: (address) => this.locks.adopt(address) };
    this.#startedUs = this.#renewedUs = this.#confirmedUs = around.quorum.world.clock.monotonicUs();
  }

  /** The locks in this node's table. The batch of a tick rarely has any. */
  get locks(): LockSet {
    this.#locks ??= new LockSet(this.around);
    return this.#locks;
  }

  /** Whether it is the batch of the running tick, and its locks are not in the table yet. */
  get isInTick(): boolean {
    return this.around.table.tick?.keys === this.slots;
  }

  /** To be called before the batch of a tick waits for anything. */
  outlastTick(): void {
    if (this.isInTick) this.around.table.listTick();
  }

  /** Releases the local locks of a batch that has written nothing that this replica lacks. */
  unlock(): void {
    if (this.isInTick) this.around.table.tick = undefined;
    (this.kind === 'tick' ? this.#locks : this.locks)?.unlock();
  }

  /** Locks a key without waiting, if this node has it in memory and need not read other replicas first. */
  lockNow(address: Address): Slot | undefined {
    const { reader, table } = this.around;
    const placement = this.#placementToLock(address);
    const key = placement && reader.readNow(address);
    if (placement === undefined || key === undefined) return undefined;
    if (!(this.isInTick ? table.isUnlisted(address.name) : table.tryLock(address.name))) return undefined;
    if (!this.isInTick) this.locks.adopt(address);
    const slot = this.#addSlot(key, placement.targets[placement.ownPlace], true);
    if (placement.written > 1) this.unread.push(slot);
    return slot;
  }

  /** Undefined unless this node leads the key, is its only replica or can have it checked, and the batch is not full. */
  #placementToLock(address: Address): Placement | undefined {
    const { quorum, strict } = this.around;
    const keyspace = quorum.keyspaces.ofRow(address);
    const placement = quorum.routes.placement(address.partition, keyspace.n);
    if (!placement.isPrimary || this.slots.size >= TRANSACTION_KEYS_MAX) return undefined;
    if (this.#locks?.isEnded === true || this.strict !== undefined || (strict.isOn && strict.covers(address)))
      return undefined;
    // Unrelated jobs share the batch of a tick, and none should wait for another's stronger durability.
    this.#keyspace ??= keyspace;
    if (this.kind === 'tick' && keyspace.durability !== this.#keyspace.durability) return undefined;
    if (placement.written > 1 && this.kind !== 'checked') return undefined;
    if (!quorum.leads.leads(placement, address)) return undefined;
    if (placement.written === 1) return placement;
    const { group } = placement;
    if (this.#checked === undefined && this.around.batches.canCheck(keyspace, placement))
      this.#checked = { keyspace, group };
    return this.#checked?.keyspace === keyspace && this.#checked.group === group ? placement : undefined;
  }

  /**
   * Locks keys at their leaders. `wait` queues at one leader after the other, in an order that all batches share, and is only for a batch
   * that holds nothing yet. `try` asks all at once, and fails with `LOCKS_TAKEN` instead of waiting. Never rejects.
   */
  async lock(wanted: readonly WantedKey[], mode: 'wait' | 'try', waitMs?: number): Promise<Failure | undefined> {
    const mayLockNow = mode === 'try' || wanted.length === 1;
    const parts = this.#byLeader(mayLockNow ? wanted.filter(({ address }) => !this.lockNow(address)) : wanted);
    if ('code' in parts) return parts;
    if (mode === 'try') return (await Promise.all(parts.map((part) => this.#lockAt(part, mode)))).find(Boolean);
    for (const part of parts.sort((a, b) => (a.leader.id < b.leader.id ? -1 : 1))) {
      const failure = await this.#lockAt(part, mode, waitMs);
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  /** A slot for a key that is not locked, as its leader probably holds it. */
  assume(address: Address): Slot | undefined {
    this.#assumptions ??= new Assumptions(this.around.quorum);
    return this.#assumptions.assume(address);
  }

  forgetAssumptions(): void {
    this.#assumptions?.forget();
  }

  /** Loads the parts of many-row collections that runs have missed. No job may have built on their absence. Never rejects. */
  async load(needs: ReadonlyMap<Slot, readonly Need[]>): Promise<Failure | undefined> {
    const { large, quorum } = this.around;
    const renewing = quorum.world.timers.every(RENEW_MS, () => this.keepAlive());
    try {
      for (const [slot, all] of needs) {
        if (!slot.isManyRows) continue;
        const ofElements = all.filter(({ kind }) => kind !== 'clock');
        const loaded = await (ofElements.length === 0
          ? large.count(slot)
          : large.load(slot, slot.manyRows, ofElements));
        if (loaded instanceof ManyRows) slot.manyRows = loaded;
        else if (loaded !== undefined) return beforeWriting(loaded);
      }
      return undefined;
    } finally {
      renewing.stop();
    }
  }

  /** A position in the undo log. */
  get savepoint(): number {
    return this.#undo.length;
  }

  rollback(savepoint: number): void {
    for (const { slot, object, oneRow, live, length } of this.#undo.splice(savepoint).reverse()) {
      live?.rollback(length);
      if (live instanceof OneRow) live.deferred = undefined;
      slot.object = object;
      slot.oneRow = oneRow;
    }
  }

  /** To be called before a slot changes, or after a command has extended the log of `live` beyond `length`. */
  logWrite(slot: Slot, live?: LiveValue, length = 0): void {
    this.#undo.push({ slot, object: slot.object, oneRow: slot.oneRow, live, length });
  }

  /** Moves the writes of a one-row value into the slot's object. */
  settle(slot: Slot): Failure | undefined {
    if (slot.oneRow === undefined) return undefined;
    const object = slot.current();
    if (object !== null && 'code' in object) return object;
    if (object !== slot.object) this.#setObject(slot, object);
    return undefined;
  }

  /** A put within the batch. `datedBackUs`: as in `ChangeOutcome`. */
  write(
    slot: Slot,
    context: VersionVector | undefined,
    written: readonly Written[],
    datedBackUs?: number,
  ): Failure | undefined {
    const unsettled = this.settle(slot);
    if (unsettled !== undefined) return unsettled;
    const { quorum } = this.around;
    const { address, object: before } = slot;
    // The age of a fallback's objects decides whether they are handed off, and that of a strict key's whether it is read again.
    const isDatedBack =
      datedBackUs !== undefined && this.strict === undefined && slot.place < placementOf(quorum, address).n;
    const object = slot.successor(
      before,
      context,
      written,
      isDatedBack ? counterDatedBack(quorum, address, before, datedBackUs) : undefined,
    );
    return 'code' in object ? object : this.#setObject(slot, object);
  }

  /** Replaces the object and the live value by one value. */
  replace(slot: Slot, written: Written, counter?: number): Failure | undefined {
    const object = slot.successor(slot.object, undefined, [written], counter);
    return 'code' in object ? object : this.#setObject(slot, object);
  }

  #setObject(slot: Slot, object: ObjectBytes | null): undefined {
    this.logWrite(slot);
    slot.object = object;
    slot.oneRow = undefined;
    return undefined;
  }

  /** A strict key has one value, and expires through a deletion that is committed like any write. */
  tidyStrict(slot: Slot): Failure | undefined {
    const written = this.strict?.tidied(slot);
    return written && this.replace(slot, written);
  }

  /** To be called again and again by a job that takes long, so that other leaders keep its locks. */
  keepAlive(): void {
    const nowUs = this.around.quorum.world.clock.monotonicUs();
    const isDue = nowUs - this.#renewedUs >= RENEW_MS * 1000 && nowUs - this.#startedUs <= WORK_MS_MAX * 1000;
    if (isDue) void this.#renew();
  }

  /** Whether the locks were confirmed so recently that the batch may write without asking. */
  get isFresh(): boolean {
    return this.#silentMs <= HELD_MS && this.#hasSameLeaders();
  }

  /** Whether other leaders may be about to revoke its locks. A retry would take as long. */
  get isTooSlow(): boolean {
    return this.remote !== undefined && this.#silentMs > COMMIT_MS_MAX;
  }

  /** Whether all leaders still grant the locks. One that has lost sight of this node for a moment has given them to others. */
  async holdsLocks(): Promise<boolean> {
    while (this.#silentMs > HELD_MS) {
      if (this.isTooSlow || !(await this.#renew())) return false;
    }
    return this.#hasSameLeaders();
  }

  /** Lets other nodes take part from now on. */
  involveOthers(): RemoteLocks {
    this.remote ??= this.around.remote.begin(this.locks);
    const own = [...this.slots.values()].find(({ leader }) => leader.peer === undefined);
    if (own !== undefined) this.leaders.set(own.leader.id, own.leader);
    return this.remote;
  }

  /** Ends the batch without writing. `discards`: its many-row collections are in a state that the undo log does not cover. */
  abort(discards = false): void {
    if (!discards) this.rollback(0);
    else for (const slot of this.slots.values()) slot.oneRow = undefined;
    this.checkIn(() => !discards);
    if (this.remote === undefined) this.unlock();
    else this.remote.abort([...this.leaders.values()]);
  }

  /** Returns the live values to the caches. */
  checkIn(isIntact: (slot: Slot, rows: ManyRows) => boolean): void {
    const { large, oneRows } = this.around;
    for (const slot of this.slots.values()) {
      const { address, object, oneRow, manyRows } = slot;
      if (oneRow !== undefined && object !== null) oneRows.checkIn(address, object, oneRow);
      if (manyRows !== undefined) large.checkIn(manyRows, manyRows.log.length === 0 && isIntact(slot, manyRows));
      slot.oneRow = slot.manyRows = undefined;
    }
  }

  get #silentMs(): number {
    return (this.around.quorum.world.clock.monotonicUs() - this.#confirmedUs) / 1000;
  }

  #hasSameLeaders(): boolean {
    if (this.#locks?.isEnded === true) return false;
    // The only replica of a key is always its leader.
    if (this.kind === 'tick') return true;
    for (const { address, leader } of this.slots.values()) {
      if (leaderOf(this.around.quorum, address)?.id !== leader.id) return false;
    }
    return true;
  }

  async #renew(): Promise<boolean> {
    const { leads, world } = this.around.quorum;
    const askedUs = world.clock.monotonicUs();
    this.#renewedUs = askedUs;
    await leads.whenBack();
    if (this.#locks?.isEnded === true || (await this.remote?.areHeld()) === false) return false;
    this.#confirmedUs = Math.max(this.#confirmedUs, this.remote === undefined ? world.clock.monotonicUs() : askedUs);
    return true;
  }

  #byLeader(wanted: readonly WantedKey[]): LeaderPart[] | Failure {
    const { quorum, strict } = this.around;
    const parts = new Map<NodeId, LeaderPart>();
    for (const { address, reads } of wanted) {
      const leader = leaderOf(quorum, address);
      if (leader === undefined) return noQuorum(quorum, address, false);
      const isStrict = strict.covers(address);
      if (isStrict && this.strict === undefined && this.slots.size === 0 && parts.size === 0) this.#beginStrict();
      if (isStrict !== (this.strict !== undefined) || (isStrict && strict.hindrance(address))) return LOCKS_TAKEN;
      const isLocal = leader.peer === undefined;
      const rows = isLocal && !isStrict ? undefined : isLocal || isPrimary(quorum, address) ? 'own' : 'asked';
      const part = parts.get(leader.id) ?? { leader, wanted: [] };
      part.wanted.push({ address, reads: reads || isStrict, rows, isStrict });
      parts.set(leader.id, part);
    }
    return [...parts.values()];
  }

  #beginStrict(): void {
    const remote = this.involveOthers();
    this.strict = this.around.strict.begin(remote.id, (leader, isUnsure) => remote.unlock(leader, isUnsure));
  }

  async #lockAt({ leader, wanted }: LeaderPart, mode: 'wait' | 'try', waitMs?: number): Promise<Failure | undefined> {
    const { peer } = leader;
    const remote = peer && this.involveOthers();
    if (peer === undefined && mode === 'try' && !this.locks.areFree(wanted)) return LOCKS_TAKEN;
    this.leaders.set(leader.id, leader);
    const granted = await (remote && peer ? remote.lock(peer, wanted, mode) : this.locks.lock(wanted, waitMs));
    if (granted === undefined) return mode === 'try' ? LOCKS_TAKEN : LEADER_GONE;
    if ('code' in granted) return granted;
    if (this.strict?.took(leader, granted.terms) === false) return LEADER_GONE;
    for (const [at, key] of granted.keys.entries()) {
      const slot = this.#addSlot(key, leader, wanted[at].reads);
      if (peer !== undefined && wanted[at].rows === 'asked') slot.leaderRows = remote?.rowsAt(peer, key);
      const failure = slot.isAssumed ? undefined : this.tidyStrict(slot);
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  #addSlot(key: LockedKey, leader: Target, isRead: boolean): Slot {
    const slot = this.#assumptions?.confirm(key, leader) ?? new Slot(this.around.quorum, key, leader, isRead);
    this.slots.set(key.address.name, slot);
    if (key.object === null && leader.peer !== undefined) {
      this.#assumptions ??= new Assumptions(this.around.quorum);
      this.#assumptions.noteActor(leader, key.actor);
    }
    return slot;
  }
}
