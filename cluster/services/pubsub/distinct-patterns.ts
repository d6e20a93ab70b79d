/** The patterns that have subscribers on any of several nodes, for `PUBSUB NUMPAT`. */
import type { TopicCount } from './topics.js';

export class DistinctPatterns {
  readonly #byNode = new Map<object, Set<string>>();
  /** How many nodes have each pattern. */
  readonly #nodeCounts = new Map<string, number>();

  get count(): number {
    return this.#nodeCounts.size;
  }

  /** Starts counting for the node, or starts again. */
  add(node: object, patterns: Iterable<string>): void {
    this.remove(node);
    const names = new Set(patterns);
    this.#byNode.set(node, names);
    for (const name of names) this.#adjust(name, 1);
  }

  remove(node: object): void {
    for (const name of this.#byNode.get(node) ?? []) this.#adjust(name, -1);
    this.#byNode.delete(node);
  }

  /** Ignores a node that is not counted. If the topics `replace` the node's earlier ones, those are dropped. */
  update(node: object, topics: readonly TopicCount[], replace = false): void {
    if (replace && this.#byNode.has(node)) this.add(node, []);
    const names = this.#byNode.get(node);
    if (names === undefined) return;
    for (const { kind, name, count } of topics) {
      if (kind !== 'pattern' || names.has(name) === count > 0) continue;
      if (count > 0) names.add(name);
      else names.delete(name);
      this.#adjust(name, count > 0 ? 1 : -1);
    }
  }

  #adjust(name: string, delta: number): void {
    const count = (this.#nodeCounts.get(name) ?? 0) + delta;
    if (count === 0) this.#nodeCounts.delete(name);
    else this.#nodeCounts.set(name, count);
  }
}
