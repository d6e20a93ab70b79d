/** A subscriber's side of shard channels: registers this node's subscriber counts at the homes of their channels. */

import { createHash } from 'node:crypto';
import { addTo } from '../../../bytes/add-to.js';
import { FLAG } from '../../../bytes/codecs.js';
import type { Timers } from '../../../ports/timers.js';
import type { NodeId, Ring } from '../../../ring/ring.js';
import type { Partition } from '../../../ring/slots.js';
import { CHANNELS_PER_REQUEST_MAX, RETRY_MS, UPDATE_CHUNK_BYTES } from '../limits.js';
import type { Homes } from './homes.js';
import { ask, type ChannelCount, perRequest, WATCHERS } from './shard-messages.js';
import type { Watchers } from './watchers.js';

/** The sum of the epochs of thousands of nodes is still an exact number. */
const EPOCH_BYTES = 5;

export interface RegistrarDependencies {
  readonly timers: Timers;
  readonly homes: Homes;
  readonly watchers: Watchers;
  /** Identifies this node's incarnation. */
  readonly process: number;
  /** The channels that have local subscribers. The set may change during iteration. */
  counts(): Iterable<ChannelCount>;
  /** Calls `done` once the reachable nodes know the current epoch. */
  announce(done: () => void): void;
}

interface Round {
  readonly changes: Map<string, ChannelCount>;
  readonly done: (() => void)[];
}

export class Registrar {
  /** Identifies this node's choice of homes. It is 0 until the first change is registered. */
  epoch = 0;
  #epochCount = 0;
  /** By partition. */
  #homeIds: readonly NodeId[] = [];
  /** The ring from which the homes were chosen, or undefined if they must be chosen again. */
  #ring: Ring | undefined;
  #announced = Promise.resolve();
  #next: Round | undefined;

  constructor(private readonly deps: RegistrarDependencies) {}

  /** Registers new counts, batched per tick. Calls `done` once no reachable node would use the old ones. */
  change(counts: readonly ChannelCount[], done: () => void): void {
    if (this.#next === undefined) {
      const round: Round = { changes: new Map(), done: [] };
      this.#next = round;
      this.deps.timers.endOfTick(() => void this.#send(round));
    }
    for (const count of counts) this.#next.changes.set(count.name, count);
    this.#next.done.push(done);
  }

  /** Call when a link changes. A new epoch begins only when one is needed, so idle nodes send nothing. */
  markOutdated(): void {
    this.#ring = undefined;
  }

  renewIfOutdated(): void {
    if (this.#ring !== this.deps.homes.ring()) this.#renew();
  }

  async #send({ changes, done }: Round): Promise<void> {
    this.#next = undefined;
    this.renewIfOutdated();
    const { epoch } = this;
    const stale = new Map<NodeId, string[]>();
    for (const name of changes.keys()) for (const node of this.deps.watchers.of(name)) addTo(stale, node, name);
    const requests = [...this.#byHome(changes.values())].flatMap(([id, all]) =>
      [...perRequest(all)].map(async (counts) => {
        const peer = this.deps.homes.neighbours.get(id)?.peer;
        const watchers = peer && (await ask(peer, { kind: 'change', epoch, counts }, WATCHERS));
        if (watchers?.length !== counts.length) return false;
        for (const [at, nodes] of watchers.entries()) for (const node of nodes) addTo(stale, node, counts[at].name);
        return true;
      }),
    );
    // A new epoch makes all nodes drop their caches and distrust the home that has missed the change.
    if ((await Promise.all(requests)).includes(false) && epoch === this.epoch) this.#renew();
    await Promise.all([this.#announced, ...[...stale].flatMap(([id, channels]) => this.#invalidate(id, channels))]);
    for (const confirm of done) confirm();
  }

  #invalidate(id: NodeId, all: readonly string[]): Promise<unknown>[] {
    const peer = this.deps.homes.neighbours.get(id)?.peer;
    if (peer === undefined) return [];
    return [...perRequest(all)].map((channels) => ask(peer, { kind: 'invalidate', channels }, FLAG));
  }

  /** Omits the channels whose home is this node, which reads its own counts directly. */
  #byHome(counts: Iterable<ChannelCount>): Map<NodeId, ChannelCount[]> {
    const { homes } = this.deps;
    const byHome = new Map<NodeId, ChannelCount[]>();
    for (const count of counts) addTo(byHome, this.#homeIds[homes.partitionOf(count.name)], count);
    byHome.delete(homes.self);
    return byHome;
  }

  #renew(): void {
    const { announce, homes, process, timers } = this.deps;
    const hash = createHash('sha1')
      .update(`${homes.self} ${process} ${++this.#epochCount}`)
      .digest();
    const epoch = hash.readUIntLE(0, EPOCH_BYTES) + 1;
    this.epoch = epoch;
    this.#ring = homes.ring();
    this.#homeIds = Array.from({ length: this.#ring.partitionCount }, (_, at) => homes.of(at as Partition));
    this.#announced = new Promise((resolve) => announce(resolve));
    void this.#registerAll(epoch).then((isComplete) => {
      if (!isComplete) timers.after(RETRY_MS, () => epoch === this.epoch && this.markOutdated());
    });
  }

  /**
   * Changes may interleave with the parts. Each part carries the counts at its send time, so the latest message is
   * always correct. Nodes that are home to nothing get a registration too, which replaces their previous one.
   */
  async #registerAll(epoch: number): Promise<boolean> {
    const partitionsOf = new Map<NodeId, number[]>();
    for (const [partition, id] of this.#homeIds.entries()) addTo(partitionsOf, id, partition);
    const peers = new Set(
      [...this.deps.homes.neighbours.values()].flatMap(({ peer }) => (peer.reachable() ? peer : [])),
    );
    const peerCount = peers.size;
    let isFirst = true;
    const sendPart = async (part: readonly ChannelCount[], isLast: boolean): Promise<void> => {
      const byHome = this.#byHome(part);
      const requests = [...peers].map(async (peer) => {
        const counts = byHome.get(peer.id) ?? [];
        if (counts.length === 0 && !isFirst && !isLast) return;
        const partitions = isFirst ? (partitionsOf.get(peer.id) ?? []) : undefined;
        if (!(await ask(peer, { kind: 'register', epoch, partitions, isLast, counts }, FLAG))) peers.delete(peer);
      });
      isFirst = false;
      await Promise.all(requests);
    };
    const part: ChannelCount[] = [];
    let bytes = 0;
    for (const count of this.deps.counts()) {
      bytes += count.name.length;
      if (part.push(count) < CHANNELS_PER_REQUEST_MAX && bytes < UPDATE_CHUNK_BYTES) continue;
      await sendPart(part.splice(0), false);
      if (epoch !== this.epoch) return false;
      bytes = 0;
    }
    await sendPart(part, true);
    return peers.size === peerCount;
  }
}
