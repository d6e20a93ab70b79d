/** The origin's side of tracking: the keys that this node has registered at their replicas. */

import { addTo } from '../../bytes/add-to.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import { encode, prefixed } from '../../bytes/codecs.js';
import type { Placement } from '../../placement/placement.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { World } from '../../ports/world.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { FEATURE_VERSIONS } from '../../wire/versions.js';
import { NAMES_BYTES_MAX } from './limits.js';
import { NAMES, REGISTER, UNREGISTER } from './written-keys.js';

/** Names are binary strings. A name has the same nodes in every database. */
export interface KeyLocator {
  placementOf(name: string): Placement;
  leaderOf(name: string): Target | undefined;
}

interface Registration {
  readonly name: string;
  readonly placement: Placement;
  /** Monotonic time before the first read that relies on it. */
  readonly sinceUs: number;
  /** The value of `#epoch` when it was last sent. */
  epoch: number;
  /** The number of replicas that have yet to confirm it. */
  awaited: number;
  /** Whether a read may have overtaken it, by going through a relay. */
  mayBeOvertaken: boolean;
}

/** A peer of an earlier release reports all its writes instead. */
export function takesRegistrations(peer: Peer): boolean {
  return (peer.version() ?? 0) >= FEATURE_VERSIONS.trackedKeys;
}

export function primariesOf({ targets, n }: Placement): readonly Target[] {
  return targets.slice(0, n);
}

export class Registrations {
  readonly #byName = new Map<string, Registration>();
  readonly #byPlacement = new Map<Placement, Set<string>>();
  /** The names to unregister at the end of this tick. */
  #unwanted = new Map<Peer, string[]>();
  #epoch = 0;

  /** `invalidate` tells the clients, and calls `remove` before it returns. */
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly locator: KeyLocator,
    private readonly invalidate: (name: string) => void,
  ) {}

  get isEmpty(): boolean {
    return this.#byName.size === 0;
  }

  /** Returns undefined if the key is not registered. */
  sinceUs(name: string): number | undefined {
    return this.#byName.get(name)?.sinceUs;
  }

  isUnconfirmed(name: string): boolean {
    return (this.#byName.get(name)?.awaited ?? 0) > 0;
  }

  /** Sends at once, so that the registration precedes the read on every link. */
  add(names: readonly string[]): void {
    const byPeer = new Map<Peer, Registration[]>();
    for (const name of names) {
      const registration = this.#byName.get(name) ?? this.#create(name);
      if (registration.epoch === this.#epoch) continue;
      registration.epoch = this.#epoch;
      // A third node may still read the primaries for this one, which would never learn of their writes.
      if (!primariesOf(registration.placement).some(isReachable)) {
        this.world.timers.endOfTick(() => this.invalidate(name));
        continue;
      }
      for (const peer of peersToRegisterAt(registration.placement)) {
        registration.awaited++;
        addTo(byPeer, peer, registration);
      }
      const leader = registration.awaited > 0 ? this.locator.leaderOf(name) : undefined;
      if (leader !== undefined && !isReachable(leader)) registration.mayBeOvertaken = true;
    }
    for (const [peer, registrations] of byPeer) {
      for (const chunk of chunksByBytes(registrations, ({ name }) => name.length + 4, NAMES_BYTES_MAX))
        void this.#register(peer, chunk);
    }
  }

  remove(name: string): void {
    const registration = this.#byName.get(name);
    // It stays for the next read, which could otherwise overtake a registration again.
    if (registration === undefined || (registration.mayBeOvertaken && registration.awaited === 0)) return;
    const { placement } = registration;
    const names = this.#byPlacement.get(placement);
    this.#byName.delete(name);
    names?.delete(name);
    if (names?.size === 0) this.#byPlacement.delete(placement);
    for (const peer of peersToRegisterAt(placement)) this.unregisterAt(peer, name);
  }

  unregisterAt(peer: Peer, name: string): void {
    if (this.#unwanted.size === 0) this.world.timers.endOfTick(() => this.#unregister());
    addTo(this.#unwanted, peer, name);
  }

  /** Sends nothing. A replica loses such a key when it next reports it, or when its table is full. */
  clear(): void {
    this.#byName.clear();
    this.#byPlacement.clear();
  }

  /** Call when replicas may lack registrations. The next read of each key registers it again. */
  distrust(): void {
    this.#epoch++;
  }

  /** Invalidates the keys that have other primaries than when they were registered. */
  invalidateMoved(): void {
    for (const [before, names] of [...this.#byPlacement]) {
      const [first] = names;
      if (first === undefined || haveSamePrimaries(before, this.locator.placementOf(first))) continue;
      for (const name of [...names]) this.invalidate(name);
    }
  }

  #create(name: string): Registration {
    const placement = this.locator.placementOf(name);
    const sinceUs = this.world.clock.monotonicUs();
    const registration = { name, placement, sinceUs, epoch: -1, awaited: 0, mayBeOvertaken: false };
    this.#byName.set(name, registration);
    this.#byPlacement.set(placement, (this.#byPlacement.get(placement) ?? new Set<string>()).add(name));
    return registration;
  }

  async #register(peer: Peer, registrations: readonly Registration[]): Promise<void> {
    const names = registrations.map(({ name }) => name);
    const response = await queryPeer(peer, QUERY_KIND.written, encode(prefixed(REGISTER, NAMES), names));
    const hasFailed = typeof response === 'string' || response.length === 0;
    for (const registration of registrations) {
      registration.awaited--;
      if (this.#byName.get(registration.name) !== registration) continue;
      if (hasFailed) registration.mayBeOvertaken = false;
      else if (!registration.mayBeOvertaken || registration.awaited > 0) continue;
      this.invalidate(registration.name);
      registration.mayBeOvertaken = false;
    }
  }

  #unregister(): void {
    const unwanted = this.#unwanted;
    this.#unwanted = new Map();
    for (const [peer, all] of unwanted) {
      const names = all.filter((name) => !this.#byName.has(name));
      for (const chunk of chunksByBytes(names, (name) => name.length + 4, NAMES_BYTES_MAX))
        void queryPeer(peer, QUERY_KIND.written, encode(prefixed(UNREGISTER, NAMES), chunk));
    }
  }
}

/** The reachable primaries, and a fallback for each of the others. */
function peersToRegisterAt({ targets, n, written }: Placement): Peer[] {
  const peers: Peer[] = [];
  for (let at = 0, found = 0; at < targets.length && found < n; at++) {
    const { peer } = targets[at];
    if (!isReachable(targets[at])) continue;
    // A receiver or retiring holder may coordinate in place of a primary, but does not replace the fallback.
    if (at < n || at >= written) found++;
    if (peer !== undefined && takesRegistrations(peer)) peers.push(peer);
  }
  return peers;
}

function haveSamePrimaries(a: Placement, b: Placement): boolean {
  return a === b || (a.n === b.n && primariesOf(a).every((target) => primariesOf(b).includes(target)));
}
