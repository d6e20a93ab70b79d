/**
 * The leader's state for clients that block on many keys. Clients with the same keys share one set, which is kept
 * briefly after the last client leaves. They join a key's wait queue only while the key may have elements, so an idle
 * worker causes no per-key work.
 */
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { CollectionType } from '../../versioning/collection.js';
import type { WaiterAtKey, WaiterAtSet } from './blocking-message.js';
import { RENEW_MS, WAITER_TTL_MS } from './limits.js';
import { nameOf } from './wait-queue.js';

interface Queues {
  enter(node: NodeId, entries: readonly WaiterAtKey[]): void;
  leave(node: NodeId, entries: readonly WaiterAtKey[]): void;
}

interface KeySet {
  readonly addresses: readonly Address[];
  readonly members: Set<Member>;
  /** The keys that may have had elements at the last sweep, or were written since. */
  active: Set<Address>;
  usedUs: number;
}

interface Member {
  readonly node: NodeId;
  readonly id: number;
  readonly type: CollectionType;
  readonly set: KeySet;
  /** The keys whose wait queues this waiter has entered. */
  readonly entered: Set<Address>;
  renewedUs: number;
}

export class KeySets {
  /** By their encoded keys. */
  readonly #sets = new Map<string, KeySet>();
  readonly #byKey = new Map<string, Map<KeySet, Address>>();
  readonly #members = new Map<string, Member>();

  constructor(
    private readonly queues: Queues,
    private readonly mayHold: (address: Address) => boolean,
    private readonly decode: (keys: string) => readonly Address[],
  ) {}

  get isEmpty(): boolean {
    return this.#sets.size === 0;
  }

  enter(node: NodeId, { id, type, keys }: WaiterAtSet, nowUs: number): void {
    const set = this.#sets.get(keys) ?? this.#add(keys);
    const name = nameOf(node, id);
    // A waiter's key set changes when leaders change or databases are swapped.
    if (this.#members.get(name)?.set !== set) this.leave(node, id);
    const member = this.#members.get(name) ?? { node, id, type, set, entered: new Set(), renewedUs: nowUs };
    member.renewedUs = nowUs;
    set.usedUs = nowUs;
    this.#members.set(name, member);
    set.members.add(member);
    for (const address of set.active) this.#enterQueue(member, address);
  }

  leave(node: NodeId, id: number): void {
    const name = nameOf(node, id);
    const member = this.#members.get(name);
    if (member === undefined) return;
    this.#members.delete(name);
    member.set.members.delete(member);
    for (const address of member.entered) this.queues.leave(node, [{ id, type: member.type, address }]);
  }

  /** Puts all waiters for this key into its wait queue, which orders them by arrival. */
  activate(name: string): void {
    for (const [set, address] of this.#byKey.get(name) ?? []) {
      if (set.active.has(address)) continue;
      set.active.add(address);
      for (const member of set.members) this.#enterQueue(member, address);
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
      const active = set.addresses.filter(this.mayHold);
      for (const { name } of active) this.activate(name);
      set.active = new Set(active);
    }
  }

  #enterQueue({ node, id, type, entered }: Member, address: Address): void {
    entered.add(address);
    this.queues.enter(node, [{ id, type, address }]);
  }

  #add(keys: string): KeySet {
    const addresses = this.decode(keys);
    const set: KeySet = { addresses, members: new Set(), active: new Set(addresses.filter(this.mayHold)), usedUs: 0 };
    this.#sets.set(keys, set);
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
