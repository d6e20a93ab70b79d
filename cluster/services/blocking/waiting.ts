/**
 * Those who wait for something in their keys. Each key's lead, the first reachable primary, keeps a line of them. Their own
 * node tells it who waits, again and again, and when they are called it lets them try.
 */

import { within } from '../../background/deadline.js';
import { readable } from '../../bytes/byte-fields.js';
import { inPartsOfBytes } from '../../bytes/in-parts.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Timer } from '../../ports/timers.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { leaderOf } from '../../quorum/key-placement.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { CollectionType } from '../../versioning/collection.js';
import { newestLiveSibling } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { type AwaitedKey, LeadLines } from './lead-lines.js';
import { CALL_LOOK_MS, ENTER_MS_MAX, LEAVE_DELAY_MS, MESSAGE_BYTES, SET_KEYS_MIN, TELL_AGAIN_MS } from './limits.js';
import type { Outcome, Waiter } from './line.js';
import {
  decodeKeys,
  decodeMessage,
  decodeOutcome,
  encodeMessage,
  encodeOutcome,
  type WaiterAtKey,
  type WaiterAtSet,
} from './message.js';
import { KeySplitter, type KeysByLeader } from './split-keys.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);

/** Somebody who waits for something. */
export interface Waits {
  /** When it came: a counter of the hybrid clock. */
  readonly id: number;
  readonly type: CollectionType;
  /** See `Place`. */
  readonly group?: string | undefined;
  /** The keys. They may be elsewhere the next time, as databases can be swapped. */
  readonly addresses: () => readonly Address[];
  /** There may be something now in these keys, or in any. Never rejects. */
  readonly attempt: (keys: ReadonlySet<string> | undefined) => Promise<Outcome>;
}

interface OwnWaiter extends Waits {
  /** Where it stands in line. */
  places: readonly Address[];
  /** Instead of `places`, if it has many keys. */
  sets: KeysByLeader | undefined;
  /** The attempt that is under way, and what it comes to. */
  trying: Promise<Outcome> | undefined;
  /** The one behind it, for all keys that leads call for meanwhile. Undefined among these: any key. */
  next: { readonly keys: Set<string | undefined>; readonly outcome: Promise<Outcome> } | undefined;
}

export class Waiting {
  readonly #own = new Map<number, OwnWaiter>();
  readonly #lines: LeadLines;
  readonly #splitter = new KeySplitter((address) => leaderOf(this.node, address)?.id);
  /** Not sent yet, by leader. */
  readonly #setChanges = new Map<NodeId, { left: number[]; entered: WaiterAtSet[] }>();
  #leaveTimer: Timer | undefined;
  #tellsAgain: Timer | undefined;
  #tellsSoon = false;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly peers: PeerSet,
    private readonly self: NodeId,
    private readonly isUpgraded: () => boolean,
  ) {
    const { clock, timers } = node.world;
    this.#lines = new LeadLines({
      clock,
      timers,
      mayHold: (address) => this.#mayHold(address),
      decodeKeys: (keys) => readable(() => decodeKeys(keys, node.routes.partitionCount)) ?? [],
      call: (waiter, { key }) => this.#call(waiter, key),
      listen: (written) => node.replica.onKeyWritten('waiting', written),
    });
    // Other nodes lead some of the keys now.
    peers.onAdded((peer) => peer.onReachableChange(() => this.#tellSoon()));
  }

  /** From now on `waits` is called when there may be something. Resolves when it stands in the lines of its keys. */
  async begin(waits: Waits): Promise<void> {
    const { timers } = this.node.world;
    const own: OwnWaiter = { ...waits, places: [], sets: undefined, trying: undefined, next: undefined };
    this.#own.set(own.id, own);
    this.#tellsAgain ??= timers.every(TELL_AGAIN_MS, () => this.#tell('enter', this.#own.values()));
    await within(timers, ENTER_MS_MAX, Promise.all(this.#tell('enter', [own])));
  }

  /** There may be something now though no key was written. */
  tryAgain(id: number): void {
    void this.#attempt(id, undefined);
  }

  /** It does not wait any more. */
  end(id: number): void {
    const own = this.#own.get(id);
    if (own === undefined) return;
    this.#own.delete(id);
    if (own.sets === undefined) this.#tell('leave', [own]);
    else this.#leaveSets(id, own.sets);
    if (this.#own.size > 0) return;
    this.#tellsAgain?.stop();
    this.#tellsAgain = undefined;
  }

  /** The keys that this node leads, and for which clients of any node wait. */
  lines(): AwaitedKey[] {
    return this.#lines.awaited();
  }

  readonly answer: AnswerQuery = (from, body, answer) => {
    const message = readable(() => decodeMessage(body, this.node.routes.partitionCount));
    if (message === undefined) {
      answer(NOTHING);
      return;
    }
    if (message.kind === 'call') {
      void this.#attempt(message.id, message.key).then((outcome) => answer(encodeOutcome(outcome)));
      return;
    }
    if (message.kind === 'sets') this.#lines.changeSets(from, message);
    else this.#lines[message.kind](from, message.places);
    answer(DONE);
  };

  stop(): void {
    this.#tellsAgain?.stop();
    this.#tellsAgain = undefined;
    this.#leaveTimer?.stop();
    this.#own.clear();
    this.#lines.stop();
  }

  /** One attempt at a time: many leads may call for many keys. */
  async #attempt(id: number, key: string | undefined): Promise<Outcome> {
    const own = this.#own.get(id);
    if (own === undefined) return 'gone';
    if (own.trying === undefined) return this.#try(own, new Set([key]));
    if (own.next === undefined) {
      const keys = new Set<string | undefined>();
      const outcome = own.trying.then(() => {
        own.next = undefined;
        return this.#own.get(id) === own ? this.#try(own, keys) : 'gone';
      });
      own.next = { keys, outcome };
    }
    own.next.keys.add(key);
    return own.next.outcome;
  }

  async #try(own: OwnWaiter, keys: ReadonlySet<string | undefined>): Promise<Outcome> {
    own.trying = own.attempt(keys.has(undefined) ? undefined : (keys as ReadonlySet<string>));
    const outcome = await own.trying;
    own.trying = undefined;
    return outcome;
  }

  /** Gives up when its node falls silent. Whoever was called then comes back to its place when the node tells of it again. */
  #call({ node, id }: Waiter, key: string): Promise<Outcome> {
    if (node === this.self) return this.#attempt(id, key);
    const peer = this.peers.get(node);
    if (peer === undefined) return Promise.resolve('gone');
    return new Promise((resolve) => {
      const look = this.node.world.timers.every(CALL_LOOK_MS, () => {
        if (!peer.reachable()) ended('gone');
      });
      const ended = (outcome: Outcome): void => {
        look.stop();
        resolve(outcome);
      };
      void ask(peer, QUERY_KIND.waiting, encodeMessage({ kind: 'call', id, key })).then((answer) =>
        ended(typeof answer === 'string' ? 'gone' : decodeOutcome(answer)),
      );
    });
  }

  #tellSoon(): void {
    if (this.#tellsSoon || this.#own.size === 0) return;
    this.#tellsSoon = true;
    this.node.world.timers.endOfTurn(() => {
      this.#tellsSoon = false;
      this.#tell('enter', this.#own.values());
    });
  }

  /** Tells the lead of each key who waits for it, or does not any more. Returns the answers. */
  #tell(kind: 'enter' | 'leave', waiters: Iterable<OwnWaiter>): Promise<unknown>[] {
    const byLead = new Map<Peer | undefined, WaiterAtKey[]>();
    for (const own of waiters) {
      const { id, type, group } = own;
      if (kind === 'enter') this.#locate(own);
      for (const address of own.places) {
        const lead = leaderOf(this.node, address);
        if (lead === undefined) continue;
        const places = byLead.get(lead.peer) ?? [];
        byLead.set(lead.peer, places);
        places.push({ id, type, address, ...(group !== undefined && { group }) });
      }
    }
    const answers = this.#sendSetChanges();
    for (const [peer, places] of byLead) {
      if (peer === undefined) this.#lines[kind](this.self, places);
      else {
        for (const some of inPartsOfBytes(places, ({ address }) => address.key.length, MESSAGE_BYTES)) {
          answers.push(ask(peer, QUERY_KIND.waiting, encodeMessage({ kind, places: some })));
        }
      }
    }
    return answers;
  }

  /** Updates the waiter's keys. If it has many, their sets are queued for the leaders. */
  #locate(own: OwnWaiter): void {
    const { id, type } = own;
    const addresses = own.addresses();
    const hasMany = addresses.length >= SET_KEYS_MIN && type !== 'stream' && this.isUpgraded();
    const sets = hasMany ? this.#splitter.split(addresses) : undefined;
    own.sets = sets && [...sets.values()].every(({ length }) => length <= MESSAGE_BYTES) ? sets : undefined;
    own.places = own.sets === undefined ? addresses : [];
    for (const [leader, keys] of own.sets ?? []) this.#changesFor(leader).entered.push({ id, type, keys });
  }

  /** If a leader wakes this waiter meanwhile, the wake-up passes to the next one. */
  #leaveSets(id: number, sets: KeysByLeader): void {
    for (const leader of sets.keys()) this.#changesFor(leader).left.push(id);
    this.#leaveTimer ??= this.node.world.timers.after(LEAVE_DELAY_MS, () => this.#sendSetChanges());
  }

  #changesFor(leader: NodeId): { left: number[]; entered: WaiterAtSet[] } {
    const changes = this.#setChanges.get(leader) ?? { left: [], entered: [] };
    this.#setChanges.set(leader, changes);
    return changes;
  }

  #sendSetChanges(): Promise<unknown>[] {
    const answers: Promise<unknown>[] = [];
    this.#leaveTimer?.stop();
    this.#leaveTimer = undefined;
    for (const [leader, changes] of this.#setChanges) {
      this.#setChanges.delete(leader);
      if (leader === this.self) this.#lines.changeSets(leader, changes);
      const peer = this.peers.get(leader);
      if (peer === undefined) continue;
      const [first = [], ...more] = inPartsOfBytes(changes.entered, ({ keys }) => keys.length, MESSAGE_BYTES);
      for (const entered of [first, ...more]) {
        const left = entered === first ? changes.left : [];
        answers.push(ask(peer, QUERY_KIND.waiting, encodeMessage({ kind: 'sets', left, entered })));
      }
    }
    return answers;
  }

  #mayHold(address: Address): boolean {
    const object = this.node.replica.peek(address);
    // What is not in memory may be there.
    return object === undefined || (object !== null && newestLiveSibling(object, this.node.world.clock.nowMs()) >= 0);
  }
}
