/**
 * The locks that one batch holds on keys that this node leads. The batch runs here, or at another node that `compat/` serves. A key is
 * locked, then leadership is confirmed, then R replicas are read: so the read sees every earlier job, and no later one can overtake it.
 */

import type { LargeCollections } from '../collections/large-collections.js';
import { loadRows } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { READ_FRESH_MS, READ_TRIES_MAX } from '../quorum/eligibility/limits.js';
import { placementOf } from '../quorum/key-placement.js';
import type { FinalRow, WriteProgress } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import { joinBytes } from '../versioning/encoded.js';
import type { KeyReader, QuorumRead } from './key-reader.js';
import type { LockHolder, LockTable } from './lock-table.js';
import type { Granted, LockRequest, WantedKey } from './locked-key.js';
import { LEADER_GONE, NOT_LEADER } from './locked-key.js';
import type { KeysGiven, StrictKeys } from './strict-keys.js';

export const LOCK_TIMEOUT: Failure = {
  code: 'Overloaded',
  reason: 'other transactions have had its keys for too long',
};

export interface LockDependencies {
  readonly quorum: QuorumDependencies;
  readonly table: LockTable;
  readonly reader: KeyReader;
  readonly large: LargeCollections;
  readonly strict: StrictKeys;
}

export class LockSet implements LockHolder {
  readonly names: string[] = [];
  readonly addresses: Address[] = [];
  workingSinceUs: number | undefined;
  /** Once true, the holder must not start to write. */
  isEnded = false;
  #wanted: readonly LockRequest[] = [];
  #strictKeys: KeysGiven[] | undefined;
  /** Ends the wait for a lock. */
  #interrupt: (() => void) | undefined;
  #isUnlocked = false;

  constructor(private readonly around: LockDependencies) {
    this.workingSinceUs = around.quorum.world.clock.monotonicUs();
    around.table.register(this);
  }

  areFree(wanted: readonly WantedKey[]): boolean {
    return wanted.every(({ address }) => this.around.table.isFree(address.name));
  }

  /** Locks in the order of the names, so that no two batches deadlock. Free keys are locked during this call. Never rejects. */
  async lock(wanted: readonly LockRequest[], waitMs?: number): Promise<Granted | Failure> {
    const { quorum, reader, strict, table } = this.around;
    const { clock } = quorum.world;
    this.#wanted = wanted;
    this.workingSinceUs = undefined;
    for (const { address } of wanted.toSorted((a, b) => (a.address.name < b.address.name ? -1 : 1))) {
      if (this.isEnded) return LEADER_GONE;
      if (table.tryLock(address.name)) this.adopt(address);
      else if (!(await this.#queueFor(address, waitMs))) return this.isEnded ? LEADER_GONE : LOCK_TIMEOUT;
    }
    let reads: QuorumRead[] = [];
    let given: KeysGiven | Failure | undefined;
    // After a slow read another node may have led the key in between. Batches with several keys check that before their commit.
    for (let tries = wanted.length === 1 ? READ_TRIES_MAX : 1; tries > 0; tries--) {
      for (const { address } of wanted)
        if (!this.#leadsNow(address) && !(await this.#leads(address))) return NOT_LEADER;
      if (wanted[0]?.isStrict === true && given === undefined) {
        given = (await strict.give(wanted.map(({ address }) => address))) ?? LEADER_GONE;
        if ('code' in given) return given;
        if (!this.isEnded) this.#strictKeys = [...(this.#strictKeys ?? []), given];
      }
      const startedUs = clock.monotonicUs();
      reads = await reader.readQuorums(wanted);
      if (clock.monotonicUs() - startedUs <= READ_FRESH_MS * 1000 || reads.some((read) => read.failure)) break;
    }
    if (this.isEnded) return LEADER_GONE;
    this.workingSinceUs = clock.monotonicUs();
    const keys = await reader.resolve(wanted, reads);
    if ('code' in keys) return keys;
    if (this.isEnded || (given !== undefined && !('code' in given) && given.isFlushed())) return LEADER_GONE;
    return { counter: quorum.hybridClock.next(), keys, terms: given && 'terms' in given ? given.terms : undefined };
  }

  /** `isSettled`: this replica has all that the batch has written or will write. Otherwise the epochs of strict keys end. */
  unlock(isSettled = true): void {
    if (this.#isUnlocked) return;
    this.#isUnlocked = true;
    this.isEnded = true;
    this.#interrupt?.();
    const { table } = this.around;
    table.unregister(this);
    if (!isSettled) for (const given of this.#strictKeys ?? []) given.isLost();
    for (const name of this.names) table.unlock(name);
  }

  /** Unlocks after `rows` were written. This replica may lack them while others have them. */
  unlockAfter(rows: readonly FinalRow[], progress: WriteProgress): void {
    const { replica } = this.around.quorum;
    const isMissing = ({ address, object }: FinalRow): boolean => {
      const held = replica.peek(address);
      return !held || joinBytes(held, object) !== held;
    };
    const missed = progress === 'elsewhere' ? rows.filter(isMissing) : [];
    if (missed.length === 0) this.unlock(false);
    else void this.abandon(missed.map(({ address }) => address));
  }

  /**
   * Unlocks although the holder may still write, or has written what this replica lacks. This node switches to a new actor first. Its next
   * writes then become siblings of those, instead of replacing them unseen.
   */
  async abandon(missed: readonly Address[] = []): Promise<void> {
    if (this.isEnded) return;
    this.isEnded = true;
    const { large, quorum } = this.around;
    const addresses = [...this.addresses, ...missed];
    if (addresses.some((address) => quorum.replica.peek(address) === undefined))
      await loadRows(quorum.replica, addresses);
    if (addresses.length > 0) quorum.replica.mintAnew(addresses);
    for (const { owner } of addresses) large.invalidate(owner);
    this.unlock(false);
  }

  wants(isMeant: (name: string) => boolean): boolean {
    return this.names.some(isMeant) || this.#wanted.some(({ address }) => isMeant(address.name));
  }

  revoke(): void {
    void this.abandon();
  }

  /** Takes over a lock that was acquired for it. */
  adopt(address: Address): void {
    this.names.push(address.name);
    this.addresses.push(address);
  }

  /** Resolves to whether it has got the lock. */
  #queueFor(address: Address, waitMs: number | undefined): Promise<boolean> {
    const { quorum, table } = this.around;
    return new Promise((resolve) => {
      let isWaiting = true;
      const end = (hasLock: boolean): void => {
        [isWaiting, this.#interrupt] = [false, undefined];
        limit?.stop();
        resolve(hasLock);
      };
      const limit = waitMs === undefined ? undefined : quorum.world.timers.after(waitMs, () => end(false));
      this.#interrupt = () => end(false);
      table.lock(address.name, () => {
        if (!isWaiting || this.isEnded) return table.unlock(address.name);
        this.adopt(address);
        end(true);
      });
    });
  }

  #leadsNow(address: Address): boolean {
    const { quorum } = this.around;
    quorum.leads.look();
    return quorum.leads.leads(placementOf(quorum, address), address);
  }

  #leads(address: Address): Promise<boolean> {
    const { leads } = this.around.quorum;
    return new Promise((resolve) =>
      leads.begin({ address, begin: () => resolve(true), goesElsewhere: () => resolve(false) }),
    );
  }
}
