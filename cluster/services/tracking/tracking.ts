/** Reports the changes of cached keys, for `CLIENT TRACKING`. The server layer manages the tracking clients. */

import { readFields } from '../../bytes/byte-fields.js';
import { mayHaveRows } from '../../collections/key-state.js';
import { type Address, isElement, ownerKey } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { KeyWritten } from '../../storage/replica/record-writer.js';
import type { Replica } from '../../storage/replica/replica.js';
import { strippedDeadlineMs } from '../../versioning/deadlines.js';
import { someHistory } from '../../versioning/encoded.js';
import { keepsHeader, refersToRows } from '../../versioning/merging/history.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { EXPIRED_MS_MAX } from './limits.js';
import { Subscription, type SubscriptionDependencies, type WriteListener } from './subscription.js';
import { WriteSubscribers } from './write-subscribers.js';
import { NAMES, NOTIFY, POLL, POLL_ALL, PREFIXES, REGISTER, UNREGISTER } from './written-keys.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(0);

export class Tracking {
  /** The most keys that peers may register here, or 0 for no limit. */
  keysMax: () => number = () => 0;
  readonly #subscribers: WriteSubscribers;
  #subscription: Subscription | undefined;

  /**
   * Construct this before any component that reads keys from a peer when its link comes up. The subscription then
   * reaches the peer first, so no write after such a read is missed.
   */
  constructor(
    private readonly deps: SubscriptionDependencies,
    private readonly replica: Pick<Replica, 'inspect' | 'onKeyWritten'>,
  ) {
    const { peers, world } = deps;
    this.#subscribers = new WriteSubscribers(
      world.timers,
      (node) => {
        const peer = peers.get(node);
        if (peer?.reachable() === true) void queryPeer(peer, QUERY_KIND.written, Buffer.of(NOTIFY));
      },
      () => this.#listen(),
      () => this.keysMax(),
    );
    peers.onAdded((peer) => peer.onReachableChange(() => this.#subscription?.linkChanged(peer)));
    peers.onRemoved((peer) => this.#subscription?.linkChanged(peer));
  }

  /** Whether a client of this node tracks keys. */
  get isActive(): boolean {
    return this.#subscription !== undefined;
  }

  /** The number of keys that other nodes have registered here. */
  get registeredKeyCount(): number {
    return this.#subscribers.keyCount;
  }

  /**
   * Resolves once all reachable nodes report to `listener`: the keys that `register` names, and all keys with one of
   * `prefixes`. A later call replaces the prefixes, and keeps the first listener.
   */
  begin(listener: WriteListener, prefixes?: readonly string[]): Promise<unknown> {
    if (this.#subscription === undefined) {
      this.#subscription = new Subscription(this.deps, listener, prefixes ?? []);
      this.#listen();
      return this.#subscription.ready;
    }
    if (prefixes === undefined) return this.#subscription.ready;
    this.#subscription.setPrefixes(prefixes);
    return this.catchUp();
  }

  /** Call with the prefixes that remain when some are no longer needed. */
  keepPrefixes(prefixes: readonly string[]): void {
    this.#subscription?.setPrefixes(prefixes);
  }

  /** Call before the keys are read. Each stays registered until it is invalidated, or until `unregister`. */
  register(names: readonly string[]): void {
    this.#subscription?.registrations.add(names);
  }

  unregister(name: string): void {
    this.#subscription?.registrations.remove(name);
  }

  /** Whether a read of the key through a third node could still overtake its registration. */
  isRegistering(name: string): boolean {
    return this.#subscription?.registrations.isUnconfirmed(name) === true;
  }

  /** Delays the key's invalidation, for one round at most, until the returned function is called. */
  hold(name: string): (() => void) | undefined {
    return this.#subscription?.hold(name);
  }

  /** See `Subscription.whenAnnounced`. */
  whenAnnounced(names: readonly string[]): Promise<unknown> | undefined {
    return this.#subscription?.whenAnnounced(names);
  }

  /** Resolves when the listener was notified of every write that a reachable node had applied before this call. */
  async catchUp(): Promise<void> {
    const subscription = this.#subscription;
    await subscription?.pollAllSoon();
    await subscription?.whenAnnounced();
  }

  /** Removes the listener and stops polling. */
  end(): void {
    this.#subscription?.stop();
    this.#subscription = undefined;
    this.#listen();
  }

  /** See `field-deadlines.ts`. */
  fieldExpired(name: string): void {
    if (this.#subscription?.wants(name) === true) this.#subscription.fieldExpired(name);
  }

  /** Called when databases are flushed or swapped locally. */
  flushed(): void {
    this.#subscription?.flushed(undefined);
    this.#subscribers.flushed();
  }

  /** Called when the membership has changed. The placements follow within this tick. */
  placementsChanged(): void {
    const subscription = this.#subscription;
    if (subscription !== undefined)
      this.deps.world.timers.endOfTick(() => subscription.registrations.invalidateMoved());
  }

  readonly answer: QueryResponder = (from, body, respond) => respond(this.#serve(from, body[0], body.subarray(1)));

  stop(): void {
    this.end();
    this.#subscribers.stop();
  }

  #serve(from: NodeId, kind: number | undefined, body: Buffer): Buffer {
    const subscribers = this.#subscribers;
    if (kind === POLL_ALL) return subscribers.respondWithAll(from);
    if (kind === POLL) {
      const poll = readFields(body, (fields) => ({ prefixes: PREFIXES.read(fields) }));
      return poll === undefined ? NOTHING : subscribers.respond(from, poll.prefixes);
    }
    if (kind === NOTIFY) {
      const peer = this.deps.peers.get(from);
      if (peer !== undefined) void this.#subscription?.poll(peer);
      return DONE;
    }
    const names = kind === REGISTER || kind === UNREGISTER ? readFields(body, NAMES.read) : undefined;
    if (names === undefined) return NOTHING;
    if (kind === REGISTER) subscribers.register(from, names);
    else subscribers.unregister(from, names);
    return DONE;
  }

  #listen(): void {
    const isWanted = this.#subscription !== undefined || !this.#subscribers.isEmpty;
    this.replica.onKeyWritten('tracking', isWanted ? this.#written : undefined);
  }

  /**
   * Elements mean nothing without a header, whose own write is reported. They are written before it when a collection
   * is created, and swept after it was replaced.
   */
  #lacksHeader(owner: Address): boolean {
    const object = this.replica.inspect(owner);
    if (object === undefined || object === null) return object === null;
    return !mayHaveRows(object) && !someHistory(object, (history) => keepsHeader(history) || refersToRows(history));
  }

  /** HOT PATH while any node has a tracking client. */
  readonly #written: KeyWritten = (row, isSameVersion, record, _isFromLink, isCleanup) => {
    if (isCleanup) return;
    const name = ownerKey(row);
    const [isWantedHere, isWantedElsewhere] = [this.#subscription?.wants(name), this.#subscribers.wants(name)];
    if (!isWantedHere && !isWantedElsewhere) return;
    if (isElement(row) && this.#lacksHeader(row.address.owner)) return;
    // A client is not notified of a version that it wrote itself. Expiry keeps the version, so report 0 to notify that
    // client too.
    const version = isSameVersion ? 0 : row.fingerprint >>> 0;
    const deadlineMs = isSameVersion && !isElement(row) && !isLiveRecord(record) ? strippedDeadlineMs(record) : 0;
    const expiredMs = deadlineMs === 0 ? 0 : Math.max(this.deps.world.clock.nowMs() - deadlineMs, 1);
    const key = { name, version, expiredMs: Math.min(expiredMs, EXPIRED_MS_MAX) };
    if (isWantedHere) this.#subscription?.written(undefined, key);
    if (isWantedElsewhere) this.#subscribers.written(key);
  };
}
