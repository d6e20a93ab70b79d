/**
 * HOT PATH. Reads a strict key without its lead, in one round. A majority of its voters has to be in the same epoch, and to have no open vote on
 * the key. Each write that is decided is then in the rows of one of them. The reads of a turn share one question to each node.
 */

import { addTo } from '../bytes/add-to.js';
import { inParts } from '../bytes/in-parts.js';
import type { QuickDone } from '../executor/strict-keys.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { tidiedValue } from '../updates/one-value.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { joinBytes, objectAlone } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import { EXPIRES_SOON_MS, QUICK_READ_MS_MAX, READS_A_STEP } from './limits.js';
import { placeOf, type StrictNode } from './strict-node.js';
import type { StrictPlace, Terms } from './terms.js';
import type { Voting } from './voting.js';

class QuickRead {
  isSent = false;
  terms: Terms | undefined;
  fingerprint = 0;
  object: ObjectBytes | null = null;
  /** How many voters have still to answer. */
  missing = 0;

  /** `done`: undefined once it has ended. */
  constructor(
    readonly address: Address,
    public done: QuickDone | undefined,
  ) {}

  withdraw(): boolean {
    if (!this.isSent) this.done = undefined;
    return !this.isSent;
  }
}

export class QuickReads {
  /** What leads have told transactions of this node. */
  readonly #learned = new Map<StrictPlace, Terms>();
  #coming: QuickRead[] = [];

  constructor(
    private readonly node: StrictNode,
    private readonly voting: Voting,
  ) {}

  readonly learned = (place: StrictPlace, terms: Terms): void => {
    this.#learned.set(place, terms);
  };

  /** As `StrictKeys.read`. */
  read(address: Address, done: QuickDone): Pick<QuickRead, 'withdraw'> {
    const read = new QuickRead(address, done);
    if (this.#coming.push(read) === 1) this.node.world.timers.endOfTurn(this.#send);
    return read;
  }

  readonly #send = (): void => {
    const reads = this.#coming;
    this.#coming = [];
    // A node that stands still soon has most under way.
    const peers = [...this.node.peers.values()].filter((peer) => peer.reachable());
    peers.sort((one, other) => one.outstanding() - other.outstanding());
    const byNode = new Map<NodeId, QuickRead[]>();
    for (const read of reads) {
      read.isSent = true;
      const asked = read.done && this.#begin(read, peers);
      if (asked === undefined || asked.length === 0) this.#end(read, asked !== undefined);
      for (const id of asked ?? []) addTo(byNode, id, read);
    }
    for (const [id, its] of byNode) for (const some of inParts(its, READS_A_STEP)) void this.#ask(id, some);
  };

  /** Reads the own copy. Returns the other voters to ask; undefined: the lead has to answer. */
  #begin(read: QuickRead, peers: readonly Peer[]): readonly NodeId[] | undefined {
    const { databases, folders, replica, self } = this.node;
    const { address } = read;
    const place = placeOf(this.node, address);
    const [own, learned] = [this.voting.termsOf(place), this.#learned.get(place)];
    const terms = (own?.epoch ?? 0) >= (learned?.epoch ?? 0) ? own : learned;
    if (terms?.voters.length !== 1 || this.voting.mayLack(address)) return undefined;
    const [voters] = terms.voters;
    const { folder } = folders.own;
    const isVoter = voters.some((voter) => voter.id === self && voter.folder === folder);
    const isCurrent = this.voting.epochOf(place) === terms.epoch && databases.stamp === databases.storedStamp;
    const mayCount = isVoter && isCurrent && replica.serves(address.partition);
    const held = mayCount ? replica.peek(address) : undefined;
    if (held) {
      read.fingerprint = replica.fingerprint(address, held);
      read.object = Buffer.from(objectAlone(held));
    }
    read.terms = terms;
    read.missing = (voters.length >> 1) + (held === undefined ? 1 : 0);
    // This node has to read its disk first.
    const asked = mayCount && held === undefined ? [self] : [];
    for (const { id } of peers)
      if (asked.length < read.missing && voters.some((voter) => voter.id === id)) asked.push(id);
    return asked.length < read.missing ? undefined : asked;
  }

  async #ask(id: NodeId, reads: readonly QuickRead[]): Promise<void> {
    const { calls, databases, questions, world } = this.node;
    const limit = world.timers.after(QUICK_READ_MS_MAX, () => {
      for (const read of reads) this.#end(read, false);
    });
    const reply = await calls.ask(id, questions.read, { databases: databases.stamp, keys: reads });
    limit.stop();
    const folder = reply?.from.folder;
    for (const [at, read] of reads.entries()) {
      const told = reply?.answer[at];
      const isVoter = read.terms?.voters[0].some((voter) => voter.id === id && voter.folder === folder);
      if (told === undefined || isVoter !== true || !this.counts(told.epoch, read.terms)) {
        this.#end(read, false);
        continue;
      }
      if (told.object !== undefined)
        read.object = read.object === null ? told.object : joinBytes(read.object, told.object);
      if (--read.missing === 0) this.#end(read, true);
    }
  }

  /** Whether the answer of a voter counts that has told this epoch. */
  counts(epoch: number, terms: Terms | undefined): boolean {
    return epoch === terms?.epoch;
  }

  #end(read: QuickRead, isRead: boolean): void {
    const { done, object } = read;
    if (done === undefined) return;
    read.done = undefined;
    // Only a transaction lets a key expire.
    const isTidy =
      object === null || tidiedValue(object, this.node.world.clock.nowMs() + EXPIRES_SOON_MS) === undefined;
    if (isRead && isTidy) this.node.counters.coordinated_gets++;
    done(isRead && isTidy ? object : undefined);
  }
}
