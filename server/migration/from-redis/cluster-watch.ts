/**
 * Keeps one follower on each master of a source Redis Cluster through failovers and new shards, and tracks slot
 * migrations.
 */
import type { NodeAddress } from '../../client/connection-options.js';
import { ClusterKeys } from './cluster-keys.js';
import { CopyNeeded } from './errors.js';
import type { Layout } from './masters.js';
import type { SourceFollower } from './source-follower.js';
import type { SourceNodes } from './source-nodes.js';

/** Slots that have finished migrating, and each master's replication offset at that time. */
interface Arrival {
  readonly owners: ReadonlyMap<number, SourceFollower>;
  readonly offsets: ReadonlyMap<SourceFollower, number>;
}

export class ClusterWatch {
  readonly keys = new ClusterKeys(() => [...this.#followers.values()]);
  readonly #nodes: SourceNodes;
  readonly #follow: (address: NodeAddress, keys: ClusterKeys) => SourceFollower;
  /** Keyed by source node ID. */
  readonly #followers = new Map<string, SourceFollower>();
  #layout: Layout;
  /** Start time of the last completed poll of the source's slot layout. */
  #polledMs = 0;
  #arrival: Arrival | undefined;
  /** Followers that were already receiving their master's writes before the last poll. */
  #streaming: ReadonlySet<SourceFollower> = new Set();
  /**
   * Whether a master gained slots before its follower was attached. Deletions in that window are in no replication
   * stream.
   */
  #mayHaveMissedDeletes = false;

  /** `follow` starts a follower for a master. */
  constructor(nodes: SourceNodes, follow: (address: NodeAddress, keys: ClusterKeys) => SourceFollower) {
    this.#nodes = nodes;
    this.#follow = follow;
    this.#layout = nodes.layout;
    for (const id of this.#layout.masters) this.#followers.set(id, follow(nodes.addressOf(id), this.keys));
    for (const [slot, owner] of this.#owners()) this.keys.slots.assign(slot, owner);
    for (const slot of this.#layout.openSlots) this.keys.slots.move(slot);
  }

  /**
   * Whether a slot migration may have finished at the source but not yet in the copy. A layout older than `sinceMs`
   * cannot rule that out.
   */
  maySlotsArrive(sinceMs: number): boolean {
    if (this.#polledMs < sinceMs) return true;
    return this.keys.slots.moving.size > 0 && this.#layout.openSlots.size === 0;
  }

  /** Refreshes the source's layout. Call it every second. Rejects with `CopyNeeded` if a full copy is required. */
  async poll(): Promise<void> {
    const streaming = new Set([...this.#followers.values()].filter(({ isStreaming }) => isStreaming));
    const beganMs = performance.now();
    const hasLayout = await this.#nodes.poll();
    this.#polledMs = beganMs;
    if (!hasLayout) return;
    const before = new Map(this.#owners());
    this.#layout = this.#nodes.layout;
    this.#followMasters(before);
    const { slots } = this.keys;
    for (const [slot, owner] of this.#owners()) {
      if (before.get(slot) !== owner && !this.#streaming.has(owner)) this.#mayHaveMissedDeletes = true;
      if (slots.ownerOf(slot) !== owner || this.#layout.openSlots.has(slot)) slots.move(slot);
    }
    this.#streaming = streaming;
    if (this.#mayHaveMissedDeletes && this.keys.wereTrimmed)
      throw new CopyNeeded('slots went to a master before it was followed');
    this.#completeMigrations();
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
        if (address.host !== host || address.port !== port) this.#switchTo(follower, address);
      } else if (!flags.includes('master') || flags.includes('fail')) {
        // During a failover, the old master's slots have no owner until its replica is seen to take them, so wait.
        const isAwaited = [...before].some(([slot, owner]) => owner === follower && owners[slot] === undefined);
        if (!isAwaited) throw new CopyNeeded(`${host}:${port} is no longer a master`);
      }
    }
  }

  #switchTo(follower: SourceFollower, address: NodeAddress): void {
    // Redirect the reader first: a read stuck on the dead master blocks the queue.
    follower.reader.switchTo(address);
    void this.keys.exclusively(() => follower.switchTo(address));
  }

  /**
   * Assigns migrated slots to their new owners, once every master's writes from before the end of the migration have
   * been applied.
   */
  #completeMigrations(): void {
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
          () => this.#cancelArrival(offsets),
        );
      }
    } else if (followers.every((each) => each.hasWritten(arrival.offsets.get(each) ?? Number.POSITIVE_INFINITY))) {
      this.#arrival = undefined;
      void this.keys.exclusively(() => {
        for (const [slot, owner] of owners) if (arrival.owners.get(slot) === owner) slots.assign(slot, owner);
      });
    }
  }

  #cancelArrival(offsets: Arrival['offsets']): void {
    if (this.#arrival?.offsets === offsets) this.#arrival = undefined;
  }
}
