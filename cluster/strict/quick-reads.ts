/**
 * HOT PATH. Reads a strict key in one round trip, without its leader. A majority of its voters must be in the same
 * epoch and have no unapplied prepared write on the key; one of them then has each committed write. The reads of a tick
 * share one query per node.
 */

import { addTo } from '../bytes/add-to.js';
import { chunksOf } from '../bytes/chunks.js';
import type { FastReadDone } from '../executor/strict-keys.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { normalizedValue } from '../updates/strict-value.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { joinBytes, withoutTrailer } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import type { EpochConfig, StrictGroup } from './epoch-config.js';
import { EXPIRES_SOON_MS, QUICK_READ_MS_MAX, READS_PER_STEP } from './limits.js';
import { groupOf, type StrictNode } from './strict-node.js';
import type { Voting } from './voting.js';

class QuickRead {
  isSent = false;
  config: EpochConfig | undefined;
  fingerprint = 0;
  object: ObjectBytes | null = null;
  /** Number of voter responses outstanding. */
  missing = 0;

  /** `done` is cleared when the read finishes. */
  constructor(
    readonly address: Address,
    public done: FastReadDone | undefined,
  ) {}

  withdraw(): boolean {
    if (!this.isSent) this.done = undefined;
    return !this.isSent;
  }
}

export class QuickReads {
  /** Epoch configurations that this node's transactions received from leaders. */
  readonly #learned = new Map<StrictGroup, EpochConfig>();
  #queued: QuickRead[] = [];

  constructor(
    private readonly node: StrictNode,
    private readonly voting: Voting,
  ) {}

  readonly learned = (group: StrictGroup, config: EpochConfig): void => {
    this.#learned.set(group, config);
  };

  /** See `StrictKeys.read`. */
  read(address: Address, done: FastReadDone): Pick<QuickRead, 'withdraw'> {
    const read = new QuickRead(address, done);
    if (this.#queued.push(read) === 1) this.node.world.timers.endOfTick(this.#send);
    return read;
  }

  readonly #send = (): void => {
    const reads = this.#queued;
    this.#queued = [];
    // Prefer peers with few requests in flight, since a stalled peer quickly accumulates them.
    const peers = [...this.node.peers.values()].filter((peer) => peer.reachable());
    peers.sort((one, other) => one.outstanding() - other.outstanding());
    const byNode = new Map<NodeId, QuickRead[]>();
    for (const read of reads) {
      read.isSent = true;
      const targets = read.done && this.#begin(read, peers);
      if (targets === undefined || targets.length === 0) this.#end(read, targets !== undefined);
      for (const id of targets ?? []) addTo(byNode, id, read);
    }
    for (const [id, subset] of byNode)
      for (const batch of chunksOf(subset, READS_PER_STEP)) void this.#query(id, batch);
  };

  /** Reads the local replica. Returns the voters still to query, or undefined if the read must go to the leader. */
  #begin(read: QuickRead, peers: readonly Peer[]): readonly NodeId[] | undefined {
    const { databases, dirIds, replica, self } = this.node;
    const { address } = read;
    const group = groupOf(this.node, address);
    const [own, learned] = [this.voting.configOf(group), this.#learned.get(group)];
    const config = (own?.epoch ?? 0) >= (learned?.epoch ?? 0) ? own : learned;
    if (config?.voters.length !== 1 || this.voting.mayLack(address)) return undefined;
    const [voters] = config.voters;
    const { dirId } = dirIds.own;
    const isVoter = voters.some((voter) => voter.id === self && voter.dirId === dirId);
    const isCurrent = this.voting.epochOf(group) === config.epoch && databases.stamp === databases.storedStamp;
    const mayCount = isVoter && isCurrent && replica.serves(address.partition);
    const held = mayCount ? replica.peek(address) : undefined;
    if (held) {
      read.fingerprint = replica.fingerprint(address, held);
      read.object = Buffer.from(withoutTrailer(held));
    }
    read.config = config;
    read.missing = (voters.length >> 1) + (held === undefined ? 1 : 0);
    // If the key is not cached, query this node too, which loads it from disk.
    const targets = mayCount && held === undefined ? [self] : [];
    for (const { id } of peers)
      if (targets.length < read.missing && voters.some((voter) => voter.id === id)) targets.push(id);
    return targets.length < read.missing ? undefined : targets;
  }

  async #query(id: NodeId, reads: readonly QuickRead[]): Promise<void> {
    const { rpc, databases, queries, world } = this.node;
    const limit = world.timers.after(QUICK_READ_MS_MAX, () => {
      for (const read of reads) this.#end(read, false);
    });
    const reply = await rpc.call(id, queries.read, { databases: databases.stamp, keys: reads });
    limit.stop();
    const dirId = reply?.from.dirId;
    for (const [at, read] of reads.entries()) {
      const result = reply?.answer[at];
      const isVoter = read.config?.voters[0].some((voter) => voter.id === id && voter.dirId === dirId);
      if (result === undefined || isVoter !== true || !this.counts(result.epoch, read.config)) {
        this.#end(read, false);
        continue;
      }
      if (result.object !== undefined)
        read.object = read.object === null ? result.object : joinBytes(read.object, result.object);
      if (--read.missing === 0) this.#end(read, true);
    }
  }

  /** Whether a response from a voter in this epoch counts towards the majority. */
  counts(epoch: number, config: EpochConfig | undefined): boolean {
    return epoch === config?.epoch;
  }

  #end(read: QuickRead, isRead: boolean): void {
    const { done, object } = read;
    if (done === undefined) return;
    read.done = undefined;
    // Only a transaction may expire a strict key, so a key that is about to expire goes to the leader.
    const nowMs = this.node.world.clock.nowMs();
    const isClean = object === null || normalizedValue(object, nowMs + EXPIRES_SOON_MS) === undefined;
    if (isRead && isClean) this.node.counters.coordinated_gets++;
    done(isRead && isClean ? object : undefined, nowMs);
  }
}
