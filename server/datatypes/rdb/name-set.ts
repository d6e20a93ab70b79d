/**
 * Names are sharded because a single `Set` rehashes all its items at once when it grows, and holds at most 16 million.
 */
const SHARDS = 256;
const FNV_PRIME = 0x01000193;

export class NameSet {
  readonly #shards = new Map<number, Set<string>>();

  /** Returns whether the name is new. */
  add(name: Buffer): boolean {
    let hash = 0;
    for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name[at], FNV_PRIME);
    const index = (hash >>> 16) % SHARDS;
    let shard = this.#shards.get(index);
    if (shard === undefined) {
      shard = new Set();
      this.#shards.set(index, shard);
    }
    return shard.size < shard.add(name.toString('latin1')).size;
  }
}
