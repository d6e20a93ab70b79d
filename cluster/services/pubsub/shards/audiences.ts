/**
 * HOT PATH (`known`). A publisher's side of shard channels: finds out which nodes have subscribers, and caches that
 * until a subscriber's node invalidates it.
 */

import { addTo } from '../../../bytes/add-to.js';
import type { Timer } from '../../../ports/timers.js';
import type { World } from '../../../ports/world.js';
import type { NodeId } from '../../../ring/ring.js';
import { CACHE_MS, CACHED_BYTES_MAX, ENTRY_BYTES } from '../limits.js';
import type { Neighbour } from '../neighbour.js';
import type { Audience } from '../topics.js';
import type { Homes } from './homes.js';
import type { Registry } from './registry.js';
import { ask, LISTINGS, perRequest } from './shard-messages.js';

/** The current registrants, and the sum of their epochs. */
interface View {
  readonly covered: ReadonlySet<NodeId>;
  readonly digest: number;
}

class Lookup {
  audience: Audience | undefined;
  isRenewing = false;
  resolve: (audience: Audience) => void = () => undefined;
  readonly result = new Promise<Audience>((resolve) => {
    this.resolve = resolve;
  });

  /** `cached` is the entry that must still be in the cache for the result to be kept. */
  constructor(
    readonly name: string,
    readonly askedUs: number,
    public cached?: Lookup,
  ) {}
}

export const NO_AUDIENCE: Audience = { counts: new Map(), covered: new Set() };

export class Audiences {
  /** Includes the lookups in flight. An invalidation removes those too, so that later messages start a new one. */
  readonly #cache = new Map<string, Lookup>();
  #cachedBytes = 0;
  #sweep: Timer | undefined;
  #due: Lookup[] = [];
  #view: View | undefined;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly homes: Homes,
    private readonly registry: Registry,
  ) {}

  /** Returns undefined if a lookup is needed. The result must be used at once. */
  known(channel: string): Audience | undefined {
    if (this.#currentView().covered.size === 0) return NO_AUDIENCE;
    const cached = this.#cache.get(channel);
    if (cached?.audience === undefined) return this.#registeredHere(channel);
    const nowUs = this.world.clock.monotonicUs();
    const ageMs = (nowUs - cached.askedUs) / 1000;
    // Renew early, so that the publishers of a busy channel never wait.
    if (ageMs >= CACHE_MS / 2 && ageMs < CACHE_MS && !cached.isRenewing) {
      cached.isRenewing = true;
      this.#enqueue(new Lookup(channel, nowUs, cached));
    }
    return ageMs < CACHE_MS ? cached.audience : this.#registeredHere(channel);
  }

  /** The result includes every change that was confirmed before this call. Never rejects. */
  find(channel: string): Promise<Audience> {
    const { clock, timers } = this.world;
    const nowUs = clock.monotonicUs();
    const cached = this.#cache.get(channel);
    if (cached !== undefined && nowUs - cached.askedUs < CACHE_MS * 1000) return cached.result;
    if (this.#cachedBytes >= CACHED_BYTES_MAX) this.reset();
    const lookup = new Lookup(channel, nowUs);
    this.#cache.set(channel, lookup);
    this.#cachedBytes += ENTRY_BYTES + channel.length;
    this.#sweep ??= timers.every(CACHE_MS, () => this.#dropExpired());
    this.#enqueue(lookup);
    return lookup.result;
  }

  invalidate(channel: string): void {
    this.#cache.delete(channel);
  }

  /** Call when a node's epoch or reachability changes, or its invalidations may have been lost. */
  reset(): void {
    this.#cache.clear();
    this.#cachedBytes = 0;
    this.#view = undefined;
  }

  stop(): void {
    this.#sweep?.stop();
    this.#sweep = undefined;
  }

  #currentView(): View {
    if (this.#view === undefined) {
      const registrants = this.homes.registrants();
      const digest = registrants.reduce((sum, { epoch }) => sum + epoch, 0);
      this.#view = { covered: new Set(registrants.map(({ peer }) => peer.id)), digest };
    }
    return this.#view;
  }

  #registeredHere(channel: string): Audience | undefined {
    const { homes } = this;
    const view = this.#currentView();
    const { counts, digest } = this.registry.listing(channel, homes.partitionOf(channel), homes.self);
    return digest === view.digest ? { counts, covered: view.covered } : undefined;
  }

  #enqueue(lookup: Lookup): void {
    if (this.#due.push(lookup) === 1) this.world.timers.endOfTick(() => this.#flush());
  }

  #flush(): void {
    const { homes } = this;
    const byHome = new Map<NodeId, Lookup[]>();
    for (const lookup of this.#due.splice(0)) addTo(byHome, homes.of(homes.partitionOf(lookup.name)), lookup);
    for (const [id, all] of byHome) for (const lookups of perRequest(all)) void this.#askHome(id, lookups);
  }

  async #askHome(id: NodeId, lookups: readonly Lookup[]): Promise<void> {
    const peer = this.homes.neighbours.get(id)?.peer;
    const channels = lookups.map(({ name }) => name);
    const listings = peer && (await ask(peer, { kind: 'lookUp', isDirect: false, channels }, LISTINGS));
    const { covered, digest } = this.#currentView();
    const left: Lookup[] = [];
    for (const [at, lookup] of lookups.entries()) {
      const listing = listings?.[at];
      if (listing?.digest === digest) this.#end(lookup, new Map(listing.counts), covered, true);
      else left.push(lookup);
    }
    if (left.length > 0) await this.#askAll(left, listings === undefined ? id : undefined);
  }

  /** Asks each registrant for its own counts, except one that has just failed to respond. */
  async #askAll(lookups: readonly Lookup[], silent: NodeId | undefined): Promise<void> {
    const channels = lookups.map(({ name }) => name);
    const counts = lookups.map(() => new Map<NodeId, number>());
    const covered = new Set<NodeId>();
    const askOne = async ({ peer }: Neighbour): Promise<void> => {
      const listings = await ask(peer, { kind: 'lookUp', isDirect: true, channels }, LISTINGS);
      if (listings?.length !== channels.length) return;
      covered.add(peer.id);
      for (const [at, listing] of listings.entries()) {
        const count = listing.counts.get(peer.id);
        if (count !== undefined) counts[at].set(peer.id, count);
      }
    };
    await this.homes.askRegistrants(askOne, silent);
    const isComplete = [...this.#currentView().covered].every((id) => covered.has(id));
    for (const [at, lookup] of lookups.entries()) this.#end(lookup, counts[at], covered, isComplete);
  }

  #end(lookup: Lookup, counts: Map<NodeId, number>, covered: ReadonlySet<NodeId>, isComplete: boolean): void {
    const { name } = lookup;
    // A node that still announces its counts may become a registrant before the result is used.
    for (const [id, { epoch, topics }] of this.homes.neighbours) {
      const count = epoch === 0 ? topics.receivers('shard', name) : 0;
      if (count > 0) counts.set(id, count);
    }
    lookup.audience = { counts, covered };
    if (this.#cache.get(name) === (lookup.cached ?? lookup)) {
      if (isComplete) this.#cache.set(name, lookup);
      else this.#cache.delete(name);
    }
    lookup.cached = undefined;
    lookup.resolve(lookup.audience);
  }

  #dropExpired(): void {
    const oldestUs = this.world.clock.monotonicUs() - CACHE_MS * 1000;
    this.#cachedBytes = 0;
    for (const [channel, { askedUs }] of this.#cache) {
      if (askedUs <= oldestUs) this.#cache.delete(channel);
      else this.#cachedBytes += ENTRY_BYTES + channel.length;
    }
    if (this.#cache.size === 0) this.stop();
  }
}
