/** What this node hears about the keys that its clients cache. It exists while any of them tracks keys. */

import { encode, prefixed } from '../../bytes/codecs.js';
import type { PeerSet } from '../../membership/peers.js';
import { isReachable } from '../../placement/target.js';
import { endOfTick, type Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { ANNOUNCED_EXPIRIES_MAX, NAMES_BYTES_MAX, POLL_MS } from './limits.js';
import { type KeyLocator, primariesOf, Registrations, takesRegistrations } from './registrations.js';
import { type Reporter, Rounds } from './rounds.js';
import { decodeReport, POLL, POLL_ALL, PREFIXES, type WrittenKey } from './written-keys.js';

/** The subject of the round for a flush or swap of databases. */
const FLUSH = undefined;

export interface WriteListener {
  /** Called at once for each replica's report. Undefined stands for all keys. */
  reported?(name: string | undefined, version: number): void;
  /**
   * Called when a key (binary string) has changed in any database. `version` identifies the write, or is 0. Returns
   * whether a client still tracks the key.
   */
  written(name: string, version: number): boolean;
  /** Called when any key may have changed: databases were flushed or swapped, or a peer's reports were lost. */
  allWritten(cause: 'flush' | 'doubt'): void;
}

export interface SubscriptionDependencies {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly peers: PeerSet;
  readonly locator: KeyLocator;
  /** See `WallClock.skewMs`. */
  readonly clockSkewMs: () => number;
}

export class Subscription {
  readonly registrations: Registrations;
  /** Resolves once all reachable nodes report to this one. */
  readonly ready: Promise<unknown>;
  readonly #rounds: Rounds<string | typeof FLUSH>;
  readonly #pollTimer: Timer;
  /** The peers that have been sent the current prefixes. */
  readonly #informed = new Set<Peer>();
  /** The peers that were unreachable when a prefix was added, and so have not buffered its writes. */
  readonly #lackingPrefix = new WeakSet<Peer>();
  #prefixes: readonly string[] = [];
  /** Keys whose expiry was reported, with the monotonic time of their last invalidation. The first replaces the second. */
  #expired = [new Map<string, number>(), new Map<string, number>()];
  #listener: WriteListener | undefined;
  #nextPoll: Promise<unknown> | undefined;

  constructor(
    private readonly deps: SubscriptionDependencies,
    listener: WriteListener,
    prefixes: readonly string[],
  ) {
    const { world, locator } = deps;
    this.#listener = listener;
    this.setPrefixes(prefixes);
    this.registrations = new Registrations(world, locator, (name) => this.#invalidate(name, 0));
    this.#rounds = new Rounds(
      world.timers,
      (name) => this.#reportersOf(name),
      (name, version) => (name === FLUSH ? this.#announceFlush() : this.#invalidate(name, version)),
    );
    this.#pollTimer = world.timers.every(POLL_MS, () => void this.pollAll());
    this.ready = this.pollAll(true);
  }

  /** The peers learn of them with the next poll. */
  setPrefixes(prefixes: readonly string[]): void {
    const known = new Set(this.#prefixes);
    if (prefixes.some((prefix) => !known.has(prefix)))
      for (const peer of this.deps.peers.values()) if (!peer.reachable()) this.#lackingPrefix.add(peer);
    this.#prefixes = prefixes;
    this.#informed.clear();
  }

  /** HOT PATH. */
  wants(name: string): boolean {
    return this.registrations.sinceUs(name) !== undefined || this.#hasPrefixOf(name);
  }

  written(from: Reporter, { name, version, expiredMs }: WrittenKey): void {
    this.#listener?.reported?.(name, version);
    if (expiredMs === 0 || this.#isNewExpiry(name, expiredMs)) this.#rounds.report(name, from, version);
  }

  flushed(from: Reporter): void {
    this.#listener?.reported?.(FLUSH, 0);
    this.#rounds.report(FLUSH, from, 0);
  }

  fieldExpired(name: string): void {
    this.#listener?.reported?.(name, 0);
    this.#invalidate(name, 0);
  }

  #invalidate(name: string, version: number): void {
    for (const expired of this.#expired) if (expired.has(name)) expired.set(name, this.deps.world.clock.monotonicUs());
    if (this.#listener?.written(name, version) !== true) this.registrations.remove(name);
  }

  hold(name: string): () => void {
    return this.#rounds.hold(name);
  }

  /** Returns undefined unless a change of one of the keys, or a flush, awaits the reports of further replicas. */
  whenAnnounced(names: readonly (string | undefined)[] = this.#rounds.subjects()): Promise<unknown> | undefined {
    const rounds = [FLUSH, ...names].flatMap((name) => this.#rounds.whenEnded(name) ?? []);
    return rounds.length === 0 ? undefined : Promise.all(rounds);
  }

  linkChanged(peer: Peer): void {
    this.#informed.delete(peer);
    if (peer.reachable()) void this.poll(peer);
    // A peer that returns lacks the keys that were read meanwhile, and the prefixes that were added.
    if (!peer.reachable() || this.#lackingPrefix.delete(peer) || !this.registrations.isEmpty) this.#doubt();
  }

  pollAll(isInitial = false): Promise<unknown> {
    return Promise.all(this.#reachablePeers().map((peer) => this.poll(peer, isInitial)));
  }

  /** The calls of one tick share a poll, which carries all their prefixes. */
  pollAllSoon(): Promise<unknown> {
    this.#nextPoll ??= endOfTick(this.deps.world.timers).then(() => {
      this.#nextPoll = undefined;
      return this.#listener && this.pollAll();
    });
    return this.#nextPoll;
  }

  /** A lost response invalidates all keys. The initial poll returns only earlier writes, which do not matter. */
  async poll(peer: Peer, isInitial = false): Promise<void> {
    const poll = takesRegistrations(peer) ? POLL : POLL_ALL;
    const query = poll === POLL ? encode(prefixed(POLL, PREFIXES), this.#prefixesFor(peer)) : Buffer.of(POLL_ALL);
    const response = await queryPeer(peer, QUERY_KIND.written, query);
    if (this.#listener === undefined) return;
    const report = typeof response === 'string' ? undefined : decodeReport(poll, response);
    if (report === undefined) {
      this.#informed.delete(peer);
      if (!isInitial) this.#doubt();
      return;
    }
    if (isInitial) return;
    if (report.isFlushed) this.flushed(peer);
    for (const key of report.keys) {
      if (this.wants(key.name)) this.written(peer, key);
      else if (poll === POLL) this.registrations.unregisterAt(peer, key.name);
    }
  }

  stop(): void {
    this.#listener = undefined;
    this.#pollTimer.stop();
    this.#rounds.endAll();
    // A registration that fails later would unregister a key that the next subscription relies on.
    this.registrations.clear();
  }

  #prefixesFor(peer: Peer): readonly string[] | undefined {
    if (this.#informed.has(peer)) return undefined;
    this.#informed.add(peer);
    return this.#prefixes.reduce((bytes, { length }) => bytes + length + 4, 0) > NAMES_BYTES_MAX
      ? ['']
      : this.#prefixes;
  }

  #hasPrefixOf(name: string): boolean {
    return this.#prefixes.some((prefix) => name.startsWith(prefix));
  }

  /**
   * Each replica removes an expired value at a time of its own. A read that began after the deadline has not cached
   * that value, so a late report needs no second invalidation.
   */
  #isNewExpiry(name: string, expiredMs: number): boolean {
    const { clock } = this.deps.world;
    const passedUs = clock.monotonicUs() - (expiredMs - 1 - this.deps.clockSkewMs()) * 1000;
    // A deadline that an advance of time has skipped passed only then.
    const deadlineUs = Math.max(passedUs, clock.advancedAtUs ?? passedUs);
    if (!this.#hasPrefixOf(name)) return (this.registrations.sinceUs(name) ?? 0) <= deadlineUs;
    const [newer, older] = this.#expired;
    if ((newer.get(name) ?? older.get(name) ?? Number.NEGATIVE_INFINITY) > deadlineUs) return false;
    newer.set(name, Number.NEGATIVE_INFINITY);
    if (newer.size >= ANNOUNCED_EXPIRIES_MAX) this.#expired = [new Map(), newer];
    return true;
  }

  #reportersOf(name: string | typeof FLUSH): Reporter[] {
    if (name === FLUSH) return [undefined, ...this.#reachablePeers().filter(takesRegistrations)];
    return primariesOf(this.deps.locator.placementOf(name))
      .filter(isReachable)
      .map(({ peer }) => peer);
  }

  #reachablePeers(): Peer[] {
    return [...this.deps.peers.values()].filter((peer) => peer.reachable());
  }

  #announceFlush(): void {
    this.registrations.clear();
    this.#listener?.allWritten('flush');
  }

  #doubt(): void {
    this.registrations.distrust();
    this.#listener?.reported?.(undefined, 0);
    this.#listener?.allWritten('doubt');
  }
}
