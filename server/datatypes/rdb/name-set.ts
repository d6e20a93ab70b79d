/** A `Set` that grows moves all its items at once, and takes 16 million at most. So long collections spread their names over many. */
const SHARDS = 256;
const FNV_PRIME = 0x01000193;

export class NameSet {
  readonly #shards = new Map<number, Set<string>>();

  /** Returns whether the name is new. */
  add(name: Buffer): boolean {
    let hash = 0;
    for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name[at], FNV_PRIME);
    const place = (hash >>> 16) % SHARDS;
    let shard = this.#shards.get(place);
    if (shard === undefined) {
      shard = new Set();
      this.#shards.set(place, shard);
    }
    return shard.size < shard.add(name.toString('latin1')).size;
  }
}
