/**
 * The locks that one batch holds on keys that this node leads. The batch runs locally, or on another node through
 * `remote-locks/`. The order is: lock the key, confirm leadership, read R replicas. The read therefore sees every
 * earlier job, and no later job can overtake it.
 */

import { chunksOf } from '../bytes/chunks.js';
import type { LargeCollections } from '../collections/large-collections.js';
import { loadRows } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { endOfTick } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { READ_FRESH_MS, READ_TRIES_MAX } from '../quorum/eligibility/limits.js';
import { confirmLeadership, placementOf } from '../quorum/key-placement.js';
import type { FinalRow, WriteProgress } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import { joinBytes } from '../versioning/encoded.js';
import type { ExpiryVerdicts } from './expiry-verdicts.js';
import type { KeyReader, QuorumRead } from './key-reader.js';
import { LONG_WAIT_MS, PROMOTE_AFTER_MS } from './limits.js';
import type { LockHolder, LockTable } from './lock-table.js';
import type { Granted, LockRequest, WantedKey } from './locked-key.js';
import { byName, LEADER_GONE, NOT_LEADER } from './locked-key.js';
import type { StrictGrant, StrictKeys } from './strict-keys.js';

export const LOCK_TIMEOUT: Failure = {
  code: 'Overloaded',
  reason: 'its keys were locked by other transactions for too long',
};

export interface LockDependencies {
  readonly quorum: QuorumDependencies;
  readonly table: LockTable;
  readonly reader: KeyReader;
  readonly large: LargeCollections;
  readonly strict: StrictKeys;
  readonly verdicts: ExpiryVerdicts;
}

export class LockSet implements LockHolder {
  readonly names: string[] = [];
  readonly addresses: Address[] = [];
  workingSinceUs: number | undefined;
  /** Set for forwarded single-key jobs. They would expire in a long queue, and their retries would start at its end. */
  hasDeadline = false;
  /** Once true, the holder must not start to write. */
  isEnded = false;
  /** Replaces `abandon` as the way to revoke the locks, if their holder is on another node and may still commit. */
  onRevoke: (() => void) | undefined;
  /** The key for which `lock` is queued. */
  awaited: Address | undefined;
  #wanted: readonly LockRequest[] = [];
  #strictKeys: StrictGrant[] | undefined;
  /** Ends the wait for a lock. */
  #interrupt: (() => void) | undefined;
  #isUnlocked = false;

  constructor(
    private readonly deps: LockDependencies,
    readonly startedUs = deps.quorum.world.clock.monotonicUs(),
  ) {
    this.workingSinceUs = deps.quorum.world.clock.monotonicUs();
    deps.table.register(this);
  }

  areFree(wanted: readonly WantedKey[]): boolean {
    return wanted.every(({ address }) => this.deps.table.isFree(address.name));
  }

  /** Locks keys in name order to prevent deadlocks. Uncontended keys are locked synchronously. Never rejects. */
  async lock(wanted: readonly LockRequest[], waitMs?: number): Promise<Granted | Failure> {
    const { quorum, reader, strict, table } = this.deps;
    const { clock } = quorum.world;
    this.#wanted = wanted;
    if (this.names.length < quorum.thresholds.keysPerStep) this.workingSinceUs = undefined;
    for (const { address } of wanted.toSorted(byName)) {
      if (this.isEnded) return LEADER_GONE;
      if (table.tryLock(address.name)) this.adopt(address);
      else if (!(await this.#queueFor(address, waitMs))) return this.isEnded ? LEADER_GONE : LOCK_TIMEOUT;
    }
    let reads: QuorumRead[] = [];
    let strictGrant: StrictGrant | Failure | undefined;
    // Repeat a slow read, because another node may have led the key in the meantime. Multi-key batches check this
    // before their commit instead.
    for (let tries = wanted.length === 1 ? READ_TRIES_MAX : 1; tries > 0; tries--) {
      for (const { address } of wanted)
        if (!this.#isLeaderNow(address) && !(await confirmLeadership(quorum, address))) return NOT_LEADER;
      if (wanted[0]?.isStrict === true && strictGrant === undefined) {
        strictGrant = (await strict.grant(wanted.map(({ address }) => address))) ?? LEADER_GONE;
        if ('code' in strictGrant) return strictGrant;
        if (!this.isEnded) this.#strictKeys = [...(this.#strictKeys ?? []), strictGrant];
      }
      const startedUs = clock.monotonicUs();
      reads = await reader.readQuorums(wanted);
      if (clock.monotonicUs() - startedUs <= READ_FRESH_MS * 1000 || reads.some((read) => read.failure)) break;
    }
    if (this.isEnded) return LEADER_GONE;
    this.workingSinceUs ??= clock.monotonicUs();
    const keys = await reader.resolve(wanted, reads);
    if ('code' in keys) return keys;
    for (const { address } of keys) this.deps.verdicts.noteRead(address);
    if (this.isEnded || (strictGrant !== undefined && !('code' in strictGrant) && strictGrant.isFlushed()))
      return LEADER_GONE;
    return {
      counter: quorum.hybridClock.next(),
      keys,
      epochConfig: strictGrant && 'epochConfig' in strictGrant ? strictGrant.epochConfig : undefined,
    };
  }

  /**
   * `hasAllWrites`: the local replica has everything that the batch wrote or will write. If not, the epochs of its
   * strict keys end.
   */
  unlock(hasAllWrites = true): void {
    if (this.#isUnlocked) return;
    this.#isUnlocked = true;
    this.isEnded = true;
    this.#interrupt?.();
    const { table } = this.deps;
    table.unregister(this);
    if (!hasAllWrites) for (const strictGrant of this.#strictKeys ?? []) strictGrant.markLost();
    for (const name of this.names) table.unlock(name);
  }

  /** Unlocks after `rows` were written. This replica may lack them while others have them. */
  unlockAfter(rows: readonly FinalRow[], progress: WriteProgress): void {
    const { replica } = this.deps.quorum;
    const isMissing = ({ address, object }: FinalRow): boolean => {
      const held = replica.peek(address);
      return !held || joinBytes(held, object) !== held;
    };
    const missed = progress === 'elsewhere' ? rows.filter(isMissing) : [];
    if (missed.length === 0) this.unlock(false);
    else void this.abandon(missed.map(({ address }) => address));
  }

  /**
   * Unlocks although the holder may still write, or has written rows that the local replica lacks. This node first
   * switches to a new actor, so that its next writes become siblings of those rows instead of silently superseding
   * them.
   */
  async abandon(missed: readonly Address[] = []): Promise<void> {
    if (this.isEnded) return;
    this.isEnded = true;
    const { large, quorum } = this.deps;
    const addresses = [...this.addresses, ...missed];
    for (const [at, step] of [...chunksOf(addresses, quorum.thresholds.keysPerStep)].entries()) {
      if (at > 0) await endOfTick(quorum.world.timers);
      if (step.some((address) => quorum.replica.peek(address) === undefined)) await loadRows(quorum.replica, step);
      quorum.replica.renewActor(step, at > 0);
      for (const { owner } of step) large.invalidate(owner);
    }
    for (const address of addresses) quorum.leases.giveUp(address);
    this.unlock(false);
  }

  /** The index of `awaited` among the keys passed to `lock`, or -1. */
  get awaitedIndex(): number {
    return this.#wanted.findIndex(({ address }) => address === this.awaited);
  }

  wants(matches: (name: string) => boolean): boolean {
    return this.names.some(matches) || this.#wanted.some(({ address }) => matches(address.name));
  }

  revoke(): void {
    if (this.onRevoke === undefined) void this.abandon();
    else this.onRevoke();
  }

  /** Adds an already acquired lock to this set. */
  adopt(address: Address): void {
    this.names.push(address.name);
    this.addresses.push(address);
  }

  /** Waits for a lock, and resolves to whether it was acquired. */
  #queueFor(address: Address, waitMs: number | undefined): Promise<boolean> {
    const { quorum, table } = this.deps;
    return new Promise((resolve) => {
      let isWaiting = true;
      const end = (hasLock: boolean): void => {
        [isWaiting, this.#interrupt, this.awaited] = [false, undefined, undefined];
        limit?.stop();
        longWait?.stop();
        promotion?.stop();
        resolve(hasLock);
      };
      const limit = waitMs === undefined ? undefined : quorum.world.timers.after(waitMs, () => end(false));
      const markWorking = (): void => {
        this.workingSinceUs ??= quorum.world.clock.monotonicUs();
      };
      const longWait = this.names.length === 0 ? undefined : quorum.world.timers.after(LONG_WAIT_MS, markWorking);
      this.#interrupt = () => end(false);
      this.awaited = address;
      const granted = (): void => {
        if (isWaiting && !this.isEnded) {
          this.adopt(address);
          end(true);
        } else table.unlock(address.name);
      };
      const promote = (): void => {
        if (table.isLocked(address.name)) table.lockNext(address.name, granted);
      };
      const promotion = this.hasDeadline ? quorum.world.timers.after(PROMOTE_AFTER_MS, promote) : undefined;
      table.lock(address.name, granted);
    });
  }

  #isLeaderNow(address: Address): boolean {
    const { quorum } = this.deps;
    quorum.leaders.checkStall();
    return quorum.leaders.canLead(placementOf(quorum, address), address);
  }
}
