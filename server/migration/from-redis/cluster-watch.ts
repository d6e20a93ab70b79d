/** Keeps a follower at each master of a Redis Cluster while masters are replaced or added, and sees when slots move and have arrived. */
import type { NodeAddress } from '../../client/connection-options.js';
import { ClusterKeys } from './cluster-keys.js';
import { CopyNeeded } from './fault.js';
import type { Layout } from './masters.js';
import type { SourceFollower } from './source-follower.js';
import type { SourceNodes } from './source-nodes.js';

/** Slots that had arrived when the masters had written so much. */
interface Arrival {
  readonly owners: ReadonlyMap<number, SourceFollower>;
  readonly offsets: ReadonlyMap<SourceFollower, number>;
}

export class ClusterWatch {
  readonly keys = new ClusterKeys(() => [...this.#followers.values()]);
  readonly #nodes: SourceNodes;
  readonly #follow: (address: NodeAddress, keys: ClusterKeys) => SourceFollower;
  /** By the id of the node. */
  readonly #followers = new Map<string, SourceFollower>();
  #layout: Layout;
  /** When the last completed request for the layout began. */
  #lookedMs = 0;
  #arrival: Arrival | undefined;
  /** Those that told all that they wrote even before the last look. */
  #heard: ReadonlySet<SourceFollower> = new Set();
  /** Whether a master got slots before it was heard: what it deleted of them then is in no stream. */
  #wasUnheard = false;

  /** `follow`: starts to follow a master. */
  constructor(nodes: SourceNodes, follow: (address: NodeAddress, keys: ClusterKeys) => SourceFollower) {
    this.#nodes = nodes;
    this.#follow = follow;
    this.#layout = nodes.layout;
    for (const id of this.#layout.masters) this.#followers.set(id, follow(nodes.addressOf(id), this.keys));
    for (const [slot, owner] of this.#owners()) this.keys.slots.settle(slot, owner);
    for (const slot of this.#layout.openSlots) this.keys.slots.move(slot);
  }

  /** Whether slots have their new masters at the source, but not yet in the copy. A layout from before `sinceMs` cannot rule that out. */
  maySlotsArrive(sinceMs: number): boolean {
    if (this.#lookedMs < sinceMs) return true;
    return this.keys.slots.moving.size > 0 && this.#layout.openSlots.size === 0;
  }

  /** To be called every second. Rejects with `CopyNeeded`. */
  async look(): Promise<void> {
    const heard = new Set([...this.#followers.values()].filter(({ isHeard }) => isHeard));
    const beganMs = performance.now();
    const hasLayout = await this.#nodes.look();
    this.#lookedMs = beganMs;
    if (!hasLayout) return;
    const before = new Map(this.#owners());
    this.#layout = this.#nodes.layout;
    this.#followMasters(before);
    const { slots } = this.keys;
    for (const [slot, owner] of this.#owners()) {
      if (before.get(slot) !== owner && !this.#heard.has(owner)) this.#wasUnheard = true;
      if (slots.ownerOf(slot) !== owner || this.#layout.openSlots.has(slot)) slots.move(slot);
    }
    this.#heard = heard;
    if (this.#wasUnheard && this.keys.wereTrimmed)
      throw new CopyNeeded('slots went to a master before it was followed');
    this.#settle();
  }

  *#owners(): Generator<[slot: number, owner: SourceFollower]> {
    for (const [slot, id] of this.#layout.owners.entries()) {
      const owner = id === undefined ? undefined : this.#followers.get(id);
      if (owner !== undefined) yield [slot, owner];
    }
  }

  #followMasters(before: ReadonlyMap<number, SourceFollower>): void {
    const { masters, owners, nodes } = this.#layout;
    for (const id of masters.filter((id) => !this.#followers.has(id))) {
      const last = before.get(owners.indexOf(id));
      const [replaced] = [...this.#followers].find(([old, each]) => each === last && !owners.includes(old)) ?? [];
      if (last === undefined || replaced === undefined) {
        this.#followers.set(id, this.#follow(this.#nodes.addressOf(id), this.keys));
      } else {
        this.#followers.delete(replaced);
        this.#followers.set(id, last);
      }
    }
    for (const [id, follower] of this.#followers) {
      const { host, port } = follower.reader.address;
      const flags = nodes.get(id)?.flags ?? [];
      if (masters.includes(id)) {
        const address = this.#nodes.addressOf(id);
        if (address.host !== host || address.port !== port) this.#turnTo(follower, address);
      } else if (!flags.includes('master') || flags.includes('fail')) {
        // Its slots have no master while its replica is not heard to have them.
        const isAwaited = [...before].some(([slot, owner]) => owner === follower && owners[slot] === undefined);
        if (!isAwaited) throw new CopyNeeded(`${host}:${port} is no master any more`);
      }
    }
  }

  #turnTo(follower: SourceFollower, address: NodeAddress): void {
    // First: a key that is being read from a dead master holds up all others.
    follower.reader.turnTo(address);
    void this.keys.alone(() => follower.turnTo(address));
  }

  /** A slot has a master again when all is written here that any master wrote before the slot had arrived. */
  #settle(): void {
    const { slots } = this.keys;
    const followers = [...this.#followers.values()];
    if (slots.moving.size === 0 || followers.some(({ state }) => state !== 'following')) {
      this.#arrival = undefined;
      return;
    }
    const { openSlots } = this.#layout;
    const owners = new Map([...this.#owners()].filter(([slot]) => slots.moving.has(slot) && !openSlots.has(slot)));
    const arrival = this.#arrival;
    if (arrival === undefined) {
      const offsets = new Map<SourceFollower, number>();
      this.#arrival = { owners, offsets };
      for (const follower of followers) {
        follower.reader.offset().then(
          (offset) => offsets.set(follower, offset),
          () => this.#forget(offsets),
        );
      }
    } else if (followers.every((each) => each.hasWritten(arrival.offsets.get(each) ?? Number.POSITIVE_INFINITY))) {
      this.#arrival = undefined;
      void this.keys.alone(() => {
        for (const [slot, owner] of owners) if (arrival.owners.get(slot) === owner) slots.settle(slot, owner);
      });
    }
  }

  #forget(offsets: Arrival['offsets']): void {
    if (this.#arrival?.offsets === offsets) this.#arrival = undefined;
  }
}
