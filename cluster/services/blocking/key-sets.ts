/**
 * The leader's state for clients that block on many keys. Clients with the same keys share one set, which is kept
 * briefly after the last client leaves. They join a key's wait queue only while the key may have elements, so an idle
 * worker causes no per-key work.
 *
 * A stream keeps its entries, so its readers join its queue only once it is written. For earlier changes, a reader is
 * woken if the digest in its registration differs from that of the set.
 */
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { WaiterAtKey, WaiterAtSet } from './blocking-message.js';
import { MISSING, UNKNOWN, withVersion } from './key-versions.js';
import { RENEW_MS, WAITER_TTL_MS } from './limits.js';
import { nameOf, type Waiter } from './wait-queue.js';

interface Queues {
  enter(node: NodeId, entries: readonly WaiterAtKey[]): void;
  leave(node: NodeId, entries: readonly WaiterAtKey[]): void;
}

/** See `QueueDependencies`. */
interface SetDependencies {
  readonly mayHold: (address: Address) => boolean;
  readonly decodeKeys: (keys: string) => readonly Address[];
  readonly versionOf: (address: Address) => number;
  readonly wake: (waiter: Waiter, address: undefined) => Promise<unknown>;
}

interface KeySet {
  readonly isOfStreams: boolean;
  readonly addresses: readonly Address[];
  readonly members: Set<Member>;
  /** The keys that may have had elements at the last sweep, or were written since. */
  active: Set<Address>;
  /** For streams, in place of `active`: the digest of their versions, until the next write or sweep. */
  digest: number | undefined;
  usedUs: number;
}

interface Member {
  readonly node: NodeId;
  readonly id: number;
  readonly kind: Pick<WaiterAtKey, 'type' | 'group'>;
  readonly set: KeySet;
  /** The keys whose wait queues this waiter has entered. */
  readonly entered: Set<Address>;
  renewedUs: number;
  isWaking: boolean;
}

export class KeySets {
  /** By their encoded keys, after a letter that says whether they are streams. */
  readonly #sets = new Map<string, KeySet>();
  readonly #byKey = new Map<string, Map<KeySet, Address>>();
  readonly #members = new Map<string, Member>();

  constructor(
    private readonly queues: Queues,
    private readonly deps: SetDependencies,
  ) {}

  get isEmpty(): boolean {
    return this.#sets.size === 0;
  }

  enter(node: NodeId, { id, keys, digest, ...kind }: WaiterAtSet, nowUs: number): void {
    const set = this.#setOf(keys, kind.type === 'stream');
    const name = nameOf(node, id);
    // A waiter's key set changes when leaders change or databases are swapped.
    if (this.#members.get(name)?.set !== set) this.leave(node, id);
    const member = this.#members.get(name) ?? {
      node,
      id,
      kind,
      set,
      entered: new Set(),
      renewedUs: nowUs,
      isWaking: false,
    };
    member.renewedUs = nowUs;
    set.usedUs = nowUs;
    this.#members.set(name, member);
    set.members.add(member);
    for (const address of set.isOfStreams ? member.entered : set.active) this.#enterQueue(member, address);
    if (set.isOfStreams && (digest === UNKNOWN || digest !== this.#digestOf(set))) void this.#wake(member);
  }

  leave(node: NodeId, id: number): void {
    const name = nameOf(node, id);
    const member = this.#members.get(name);
    if (member === undefined) return;
    this.#members.delete(name);
    member.set.members.delete(member);
    for (const address of member.entered) this.queues.leave(node, [{ id, ...member.kind, address }]);
  }

  /** Puts all waiters for this key into its wait queue, which orders them by arrival. */
  activate(name: string): void {
    for (const [set, address] of this.#byKey.get(name) ?? []) {
      set.digest = undefined;
      if (set.active.has(address)) continue;
      if (!set.isOfStreams) set.active.add(address);
      for (const member of set.members) {
        if (!set.isOfStreams || !member.entered.has(address)) this.#enterQueue(member, address);
      }
    }
  }

  activateAll(): void {
    for (const name of this.#byKey.keys()) this.activate(name);
  }

  /** Drops expired waiters and unused sets, and rechecks which keys are active. */
  sweep(nowUs: number): void {
    for (const { node, id, renewedUs } of this.#members.values()) {
      if (nowUs - renewedUs > WAITER_TTL_MS * 1000) this.leave(node, id);
    }
    for (const [keys, set] of this.#sets) {
      if (set.members.size === 0 && nowUs - set.usedUs > 2 * RENEW_MS * 1000) {
        this.#remove(keys, set);
        continue;
      }
      set.digest = undefined;
      const active = this.#activeAmong(set);
      for (const { name } of active) this.activate(name);
      set.active = new Set(active);
    }
  }

  #activeAmong({ addresses, isOfStreams }: Pick<KeySet, 'addresses' | 'isOfStreams'>): Address[] {
    return isOfStreams ? [] : addresses.filter(this.deps.mayHold);
  }

  #digestOf(set: KeySet): number {
    set.digest ??= set.addresses.reduce(
      (digest, address) => withVersion(digest, this.deps.versionOf(address)),
      MISSING,
    );
    return set.digest;
  }

  async #wake(member: Member): Promise<void> {
    if (member.isWaking) return;
    member.isWaking = true;
    // The client's node may be this one, and still be registering it.
    await Promise.resolve();
    await this.deps.wake(member, undefined);
    member.isWaking = false;
  }

  #enterQueue({ node, id, kind, entered }: Member, address: Address): void {
    entered.add(address);
    this.queues.enter(node, [{ id, ...kind, address }]);
  }

  #setOf(keys: string, isOfStreams: boolean): KeySet {
    const name = (isOfStreams ? 's' : 'o') + keys;
    const known = this.#sets.get(name);
    if (known !== undefined) return known;
    const addresses = this.deps.decodeKeys(keys);
    const active = new Set(this.#activeAmong({ addresses, isOfStreams }));
    const set: KeySet = { isOfStreams, addresses, members: new Set(), active, digest: undefined, usedUs: 0 };
    this.#sets.set(name, set);
    for (const address of addresses) {
      const sets = this.#byKey.get(address.name) ?? new Map<KeySet, Address>();
      this.#byKey.set(address.name, sets.set(set, address));
    }
    return set;
  }

  #remove(keys: string, set: KeySet): void {
    this.#sets.delete(keys);
    for (const { name } of set.addresses) {
      const sets = this.#byKey.get(name);
      sets?.delete(set);
      if (sets?.size === 0) this.#byKey.delete(name);
    }
  }
}
