/** Splits the keys of a client that is blocked on many keys into one encoded set per leader. */
import { type Address, compareCursors } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { encodeKeys } from './blocking-message.js';

export type KeysByLeader = ReadonlyMap<NodeId, string>;

interface Split {
  readonly leaders: readonly (NodeId | undefined)[];
  readonly sets: KeysByLeader;
}

export class KeySplitter {
  readonly #known = new WeakMap<readonly Address[], Split>();

  constructor(private readonly leaderOf: (address: Address) => NodeId | undefined) {}

  /** Groups keys by leader, omitting keys without one. The result is cached per array until a leader changes. */
  split(addresses: readonly Address[]): KeysByLeader {
    const known = this.#known.get(addresses);
    if (known?.leaders.every((leader, at) => leader === this.leaderOf(addresses[at]))) return known.sets;
    const leaders = addresses.map(this.leaderOf);
    const sets = new Map<NodeId, string>();
    for (const leader of new Set(leaders)) {
      if (leader === undefined) continue;
      // Sort the keys, so that clients that list the same keys in a different order share a set.
      sets.set(leader, encodeKeys(addresses.filter((_, at) => leaders[at] === leader).sort(compareCursors)));
    }
    this.#known.set(addresses, { leaders, sets });
    return sets;
  }
}
