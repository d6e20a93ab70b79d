/** Splits the keys of a client that is blocked on many keys into one encoded set per leader. */
import { type Address, compareCursors } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { encodeKeys } from './blocking-message.js';
import { MISSING, UNKNOWN, withVersion } from './key-versions.js';

export type KeysByLeader = ReadonlyMap<NodeId, string>;

interface Split {
  /** The leader of each key. */
  readonly leaders: readonly (NodeId | undefined)[];
  readonly sets: KeysByLeader;
}

export class KeySplitter {
  readonly #known = new WeakMap<readonly Address[], Split>();

  constructor(private readonly leaderOf: (address: Address) => NodeId | undefined) {}

  /** Groups keys by leader, omitting keys without one. The result is cached per array until a leader changes. */
  split(addresses: readonly Address[]): Split {
    const known = this.#known.get(addresses);
    if (known?.leaders.every((leader, at) => leader === this.leaderOf(addresses[at]))) return known;
    const leaders = addresses.map(this.leaderOf);
    const sets = new Map<NodeId, string>();
    for (const leader of new Set(leaders)) {
      if (leader === undefined) continue;
      // Sort the keys, so that clients that list the same keys in a different order share a set.
      sets.set(leader, encodeKeys(addresses.filter((_, at) => leaders[at] === leader).sort(compareCursors)));
    }
    this.#known.set(addresses, { leaders, sets });
    return { leaders, sets };
  }
}

/** The digest of the versions of the keys that `leader` leads. Both arrays are in the order of the keys. */
export function digestAt(leader: NodeId, { leaders }: Split, versions: Uint32Array | undefined): number {
  return (
    versions?.reduce(
      (digest, version, at) => (leaders[at] === leader ? withVersion(digest, version) : digest),
      MISSING,
    ) ?? UNKNOWN
  );
}
