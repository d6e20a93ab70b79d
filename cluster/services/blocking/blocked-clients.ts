/**
 * This node's clients that are blocked in commands such as `BLPOP`. Each key's leader keeps the wait queue. This node
 * registers its clients there, renews the registrations periodically, and retries a client's command when a leader
 * wakes it.
 */

import { withTimeout } from '../../background/deadline.js';
import { addTo } from '../../bytes/add-to.js';
import { tryDecode } from '../../bytes/byte-fields.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import type { PeerSet } from '../../membership/peers.js';
import { sleep, type Timer } from '../../ports/timers.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { queryOrRelay } from '../../quorum/eligibility/relay.js';
import { leaderOf, placementOf } from '../../quorum/key-placement.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { LEADER_CHECK_MS, LEADER_WAIT_MS_MAX } from '../../routing/limits.js';
import type { PopGate } from '../../routing/pop-gate.js';
import type { CollectionType } from '../../versioning/collection.js';
import { newestLiveSibling } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import type { CallError } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import {
  AHEAD,
  type BlockingMessage,
  decodeKeys,
  decodeMessage,
  decodeOutcome,
  encodeMessage,
  encodeOutcome,
  type WaiterAtKey,
  type WaiterAtSet,
} from './blocking-message.js';
import { FirstAttempts } from './first-attempts.js';
import { FirstLinks } from './first-links.js';
import { type KeyVersions, UNKNOWN } from './key-versions.js';
import { type AwaitedKey, LeaderQueues } from './leader-queues.js';
import {
  ENTER_MS_MAX,
  HOLD_MS_MAX,
  LEAVE_DELAY_MS,
  MESSAGE_BYTES,
  RENEW_MS,
  SET_BYTES_MAX,
  SET_KEYS_MIN,
  WAITER_TTL_MS,
  WAKE_CHECK_MS,
} from './limits.js';
import { digestAt, KeySplitter, type KeysByLeader } from './split-keys.js';
import type { Outcome, Waiter } from './wait-queue.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);

export interface BlockedClient {
  /** The hybrid clock counter at which the client blocked. */
  readonly id: number;
  readonly type: CollectionType;
  /** See `WaiterAtKey`. */
  readonly group?: string | undefined;
  /** Returns the keys. Their addresses can change between calls because of `SWAPDB`. */
  readonly addresses: () => readonly Address[];
  /** Set if the client may register its streams as key sets: their versions when it last found nothing in them. */
  readonly versions?: (() => Uint32Array | undefined) | undefined;
  /** Retries the command because these keys were written, or any if undefined. Never rejects. */
  readonly attempt: (keys: ReadonlySet<string> | undefined) => Promise<Outcome>;
}

/** The keys from which a client may not pop now. */
export type Contested = Map<string, 'taken' | 'empty'>;

interface LocalWaiter extends BlockedClient {
  /** The keys in whose wait queues the client is registered individually. */
  registeredKeys: readonly Address[];
  /** Used instead of individual registrations if the client has many keys. */
  sets: KeysByLeader | undefined;
  /** The attempt in flight. */
  trying: Promise<Outcome> | undefined;
  /** The next attempt, which collects the keys of wake-ups that arrive meanwhile. An undefined key means any key. */
  next: { readonly keys: Set<string | undefined>; readonly outcome: Promise<Outcome> } | undefined;
}

export class BlockedClients {
  readonly #waiters = new Map<number, LocalWaiter>();
  readonly #awaitedKeys: LeaderQueues;
  readonly #firstLinks: FirstLinks;
  readonly #firstAttempts: FirstAttempts<BlockedClient>;
  readonly #splitter = new KeySplitter((address) => leaderOf(this.node, address)?.id);
  /** Unsent key set changes, by leader. */
  readonly #setChanges = new Map<NodeId, { left: number[]; entered: WaiterAtSet[] }>();
  #leaveTimer: Timer | undefined;
  #renewTimer: Timer | undefined;
  #isRenewalDue = false;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly peers: PeerSet,
    private readonly self: NodeId,
    private readonly features: Features,
    popGate: Pick<PopGate, 'queues'>,
    versions: Pick<KeyVersions, 'local'>,
  ) {
    const { clock, timers } = node.world;
    this.#awaitedKeys = new LeaderQueues({
      clock,
      timers,
      mayHold: (address) => this.#mayHold(address),
      missesWrites: () => this.#missesWrites,
      decodeKeys: (keys) => tryDecode(() => decodeKeys(keys, node.routes.partitioner)) ?? [],
      versionOf: (address) => (this.#missesWrites ? UNKNOWN : versions.local(address)),
      wake: (waiter, address) => this.#wake(waiter, address?.key),
      listen: (written) => node.replica.onKeyWritten('waiting', written),
    });
    this.#firstLinks = new FirstLinks(node.world, peers);
    this.#firstAttempts = new FirstAttempts(node.world, (client) => void this.begin(client));
    popGate.queues = this.#awaitedKeys;
    // Register again whenever leaders may have changed, and so before this node confirms a new leader's view.
    node.leaders.onChange(() => {
      this.#renewSoon();
      this.#firstAttempts.leadersChanged();
    });
    peers.onAdded((peer) => peer.onReachableChange(() => this.#renewSoon()));
  }

  /** Notes a client that starts its first attempt. `begin` or `end` must follow. */
  arrive(client: BlockedClient): void {
    if (this.hasTurns) this.#firstAttempts.add(client);
  }

  /** Registers a blocked client. Resolves once it is in the wait queues of its keys, or after `ENTER_MS_MAX`. */
  async begin(client: BlockedClient): Promise<void> {
    const { timers } = this.node.world;
    this.#firstAttempts.delete(client.id);
    const waiter: LocalWaiter = this.#waiters.get(client.id) ?? {
      ...client,
      registeredKeys: [],
      sets: undefined,
      trying: undefined,
      next: undefined,
    };
    this.#waiters.set(waiter.id, waiter);
    this.#renewTimer ??= timers.every(RENEW_MS, () => this.#notifyLeaders('enter', this.#waiters.values()));
    await withTimeout(timers, ENTER_MS_MAX, Promise.all(this.#notifyLeaders('enter', [waiter])));
  }

  isRegistered(id: number): boolean {
    return this.#waiters.has(id);
  }

  /** Whether all leaders understand a `PopTurn`. */
  get hasTurns(): boolean {
    return this.features.has('ordering');
  }

  /**
   * Waits while the leaders serve the clients that blocked on these keys before `client`. Resolves to the keys that had
   * too few elements for them, or whose clients are still being served once `isOverdue` returns true. A leader that
   * does not respond within `ENTER_MS_MAX` counts as having no waiters. A key that has no elements is marked `empty`.
   */
  async contested(
    { id, type, group }: Pick<BlockedClient, 'id' | 'type' | 'group'>,
    addresses: readonly Address[],
    isOverdue: () => boolean,
  ): Promise<Contested> {
    const contested: Contested = new Map();
    // A leader of protocol 15 counts the client itself.
    if (!this.hasTurns && this.#waiters.has(id)) return contested;
    const { clock, timers } = this.node.world;
    const untilUs = clock.monotonicUs() + LEADER_WAIT_MS_MAX * 1000;
    const ask = async (peer: Peer | undefined, entries: readonly WaiterAtKey[]): Promise<unknown> => {
      const response = await (peer === undefined
        ? this.#aheadOf(this.self, entries)
        : withTimeout(timers, ENTER_MS_MAX, this.#send(peer, { kind: 'contested', entries })));
      if (typeof response === 'string') return undefined;
      const having = (state: (typeof AHEAD)[number]) => entries.filter((_entry, at) => AHEAD[response[at]] === state);
      const waking = having('waking');
      for (const { address } of [...having('idle'), ...(isOverdue() ? waking.splice(0) : [])])
        contested.set(address.key, 'taken');
      for (const { address } of having('empty')) contested.set(address.key, 'empty');
      const moved = clock.monotonicUs() < untilUs && !this.node.leaders.isStopped ? having('unknown') : [];
      if (moved.length > 0) await sleep(timers, LEADER_CHECK_MS);
      return askLeaders([...waking, ...moved]);
    };
    const askLeaders = (entries: readonly WaiterAtKey[]): Promise<unknown> =>
      Promise.all(this.#byLeader(entries).map(([peer, some]) => ask(peer, some)));
    // Clients that have left must not count.
    this.#sendSetChanges();
    await askLeaders(addresses.map((address) => ({ id, type, address, ...(group !== undefined && { group }) })));
    return contested;
  }

  /** Retries a client's command although none of its keys was written. */
  retry(id: number): Promise<Outcome> {
    return this.#attempt(id, undefined);
  }

  /** Deregisters a client that is no longer blocked. */
  end(id: number): void {
    this.#firstAttempts.delete(id);
    const waiter = this.#waiters.get(id);
    if (waiter === undefined) return;
    this.#waiters.delete(id);
    if (waiter.sets === undefined) this.#notifyLeaders('leave', [waiter]);
    else this.#leaveSets(id, waiter.sets);
    if (this.#waiters.size > 0) return;
    this.#renewTimer?.stop();
    this.#renewTimer = undefined;
  }

  /** Counts the distinct keys for which this node's clients wait, and those of them that a consumer group reads. */
  keyCounts(): { readonly all: number; readonly ofGroups: number } {
    const all = new Set<string>();
    const ofGroups = new Set<string>();
    const countedSets = [new Set<string>(), new Set<string>()];
    for (const { sets, registeredKeys, addresses, group } of this.#waiters.values()) {
      // Queue workers often share a long list of keys, which is visited only once.
      const encoded = [...(sets?.values() ?? [])];
      const counted = countedSets[Number(group !== undefined)];
      if (encoded.length > 0 && encoded.every((keys) => counted.has(keys))) continue;
      for (const keys of encoded) counted.add(keys);
      for (const { name } of sets === undefined ? registeredKeys : addresses()) {
        all.add(name);
        if (group !== undefined) ofGroups.add(name);
      }
    }
    return { all: all.size, ofGroups: ofGroups.size };
  }

  /** The keys that this node leads, and for which clients of any node wait. */
  awaitedKeys(): AwaitedKey[] {
    return this.#awaitedKeys.awaited();
  }

  readonly answer: QueryResponder = (from, body, answer) => {
    const message = tryDecode(() => decodeMessage(body, this.node.routes.partitioner));
    if (message === undefined) {
      answer(NOTHING);
      return;
    }
    if (message.kind === 'call') {
      void this.#attempt(message.id, message.key).then((outcome) => answer(encodeOutcome(outcome)));
      return;
    }
    if (message.kind === 'contested') {
      void this.#aheadOf(from, message.entries).then(answer);
      return;
    }
    if (message.kind === 'sets') this.#awaitedKeys.changeSets(from, message);
    else this.#awaitedKeys[message.kind](from, message.entries);
    answer(DONE);
  };

  stop(): void {
    this.#renewTimer?.stop();
    this.#renewTimer = undefined;
    this.#leaveTimer?.stop();
    this.#waiters.clear();
    this.#firstAttempts.stop();
    this.#awaitedKeys.stop();
  }

  /** Serializes a client's attempts, because several leaders may wake it for different keys at once. */
  async #attempt(id: number, key: string | undefined): Promise<Outcome> {
    const waiter = this.#waiters.get(id);
    if (waiter === undefined) return 'gone';
    if (waiter.trying === undefined) return this.#try(waiter, new Set([key]));
    if (waiter.next === undefined) {
      const keys = new Set<string | undefined>();
      const outcome = waiter.trying.then(() => {
        waiter.next = undefined;
        return this.#waiters.get(id) === waiter ? this.#try(waiter, keys) : 'gone';
      });
      waiter.next = { keys, outcome };
    }
    waiter.next.keys.add(key);
    return waiter.next.outcome;
  }

  async #try(waiter: LocalWaiter, keys: ReadonlySet<string | undefined>): Promise<Outcome> {
    waiter.trying = waiter.attempt(keys.has(undefined) ? undefined : (keys as ReadonlySet<string>));
    const outcome = await waiter.trying;
    waiter.trying = undefined;
    return outcome;
  }

  /**
   * Wakes a waiter. Resolves to `gone` if its node becomes unreachable; the waiter regains its position when that node
   * registers it again.
   */
  async #wake({ node, id }: Waiter, key: string | undefined): Promise<Outcome> {
    if (node === this.self) return this.#attempt(id, key);
    if (!this.peers.get(node)?.reachable() && !this.node.leaders.via(node)) await this.#firstLinks.wait(node);
    const peer = this.peers.get(node);
    if (peer === undefined) return 'gone';
    return new Promise((resolve) => {
      const check = this.node.world.timers.every(WAKE_CHECK_MS, () => {
        if (!peer.reachable() && this.node.leaders.via(node) === undefined) ended('gone');
      });
      const ended = (outcome: Outcome): void => {
        check.stop();
        resolve(outcome);
      };
      void this.#call(peer, id, key).then(ended);
    });
  }

  /** An attempt may outlast the request timeout, as when it waits for another key. The client then keeps its place. */
  async #call(peer: Peer, id: number, key: string | undefined): Promise<Outcome> {
    const { clock } = this.node.world;
    const untilUs = clock.monotonicUs() + WAITER_TTL_MS * 1000;
    for (;;) {
      const answer = await this.#send(peer, { kind: 'call', id, ...(key !== undefined && { key }) });
      if (typeof answer !== 'string') return decodeOutcome(answer);
      if (answer !== 'timeout' || clock.monotonicUs() > untilUs) return 'gone';
    }
  }

  #renewSoon(): void {
    if (this.#isRenewalDue || this.#waiters.size === 0) return;
    this.#isRenewalDue = true;
    this.node.world.timers.endOfTick(() => {
      this.#isRenewalDue = false;
      this.#notifyLeaders('enter', this.#waiters.values());
    });
  }

  /** Registers or deregisters the waiters with the leader of each key. Returns the pending responses. */
  #notifyLeaders(kind: 'enter' | 'leave', waiters: Iterable<LocalWaiter>): Promise<unknown>[] {
    const all = [...waiters].flatMap((waiter) => {
      const { id, type, group } = waiter;
      if (kind === 'enter') this.#locate(waiter);
      return waiter.registeredKeys.map((address) => ({ id, type, address, ...(group !== undefined && { group }) }));
    });
    const answers = this.#sendSetChanges();
    for (const [peer, entries] of this.#byLeader(all)) {
      if (peer === undefined) this.#awaitedKeys[kind](this.self, entries);
      else answers.push(this.#send(peer, { kind, entries }));
    }
    return answers;
  }

  /** Splits the entries into one or more messages per leader. An undefined peer is this node. */
  #byLeader(entries: readonly WaiterAtKey[]): (readonly [Peer | undefined, readonly WaiterAtKey[]])[] {
    const byLeader = new Map<Peer | undefined, WaiterAtKey[]>();
    for (const entry of entries) {
      const leader = leaderOf(this.node, entry.address);
      if (leader !== undefined) addTo(byLeader, leader.peer, entry);
    }
    return [...byLeader].flatMap(([peer, all]) =>
      [...chunksByBytes(all, ({ address }) => address.key.length, MESSAGE_BYTES)].map((some) => [peer, some] as const),
    );
  }

  /**
   * Refreshes the waiter's keys. If there are many, they are grouped into one set per leader and queued for sending.
   */
  #locate(waiter: LocalWaiter): void {
    const { id, type, group, versions } = waiter;
    const addresses = waiter.addresses();
    const hasMany = addresses.length >= SET_KEYS_MIN && (type !== 'stream' || versions !== undefined);
    const split = hasMany ? this.#splitter.split(addresses) : undefined;
    const fits = split !== undefined && [...split.sets.values()].every(({ length }) => length <= SET_BYTES_MAX);
    waiter.sets = fits ? split.sets : undefined;
    waiter.registeredKeys = fits ? [] : addresses;
    if (!fits) return;
    for (const [leader, keys] of split.sets) {
      const ofStreams = versions && {
        digest: digestAt(leader, split, versions()),
        ...(group !== undefined && { group }),
      };
      this.#changesFor(leader).entered.push({ id, type, keys, ...ofStreams });
    }
  }

  /**
   * Queues the waiter's removal from its key sets. If a leader wakes it before the removal arrives, the wake-up passes
   * to the next waiter.
   */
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
      if (leader === this.self) this.#awaitedKeys.changeSets(leader, changes);
      const peer = this.peers.get(leader);
      if (peer === undefined) continue;
      const [first = [], ...more] = chunksByBytes(changes.entered, ({ keys }) => keys.length, MESSAGE_BYTES);
      for (const entered of [first, ...more]) {
        const left = entered === first ? changes.left : [];
        answers.push(this.#send(peer, { kind: 'sets', left, entered }));
      }
    }
    return answers;
  }

  #send(peer: Peer, message: BlockingMessage): Promise<Buffer | CallError> {
    return queryOrRelay(this.node.leaders, peer, QUERY_KIND.waiting, encodeMessage(message));
  }

  async #aheadOf(node: NodeId, entries: readonly WaiterAtKey[]): Promise<Buffer> {
    const states = await Promise.all(
      entries.map(async (entry) => {
        if (!(await this.#leads(entry.address))) return 'unknown';
        const ahead = await this.#awaitedKeys.ahead(node, entry);
        return this.#isEmpty(entry) ? 'empty' : ahead;
      }),
    );
    return Buffer.from(states.map((state) => AHEAD.indexOf(state)));
  }

  /** A missing stream is an error for a consumer group, which only the attempt itself reports. */
  #isEmpty({ address, type }: WaiterAtKey): boolean {
    return this.hasTurns && type !== 'stream' && !this.#mayHold(address);
  }

  /** A new leader has all registrations once its view is confirmed. */
  async #leads(address: Address): Promise<boolean> {
    const { leaders, world } = this.node;
    if (leaders.canLead(placementOf(this.node, address), address)) return true;
    const confirmed = new Promise<boolean>((resolve) => {
      leaders.begin({ address, begin: () => resolve(true), redirect: () => resolve(false) });
    });
    return (await withTimeout(world.timers, HOLD_MS_MAX, confirmed)) === true;
  }

  /** A node that has returned leads its keys before it has received the writes that it missed. */
  get #missesWrites(): boolean {
    return (
      this.node.replica.health.mayLackOwnWrites || !this.node.leaders.isNodeCaughtUp({ id: this.self, peer: undefined })
    );
  }

  #mayHold(address: Address): boolean {
    if (this.#missesWrites) return true;
    const object = this.node.replica.peek(address);
    // A key that is not in memory may still have elements on disk.
    return object === undefined || (object !== null && newestLiveSibling(object, this.node.world.clock.nowMs()) >= 0);
  }
}
