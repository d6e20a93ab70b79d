/**
 * Sums metrics per key and ranks the keys. Two commands feed it, and each defines its own sampling: `HOTKEYS` measures
 * time and bytes during a session (`hot-keys.ts`), and `DYNAMO HOTKEYS` estimates request rates over the last few
 * seconds (`../cluster/key-sampler.ts`).
 */
export class HotKeyTracker<Metric extends string> {
  #totals = new Map<string, Record<Metric, number>>();

  /** Adds `amounts` to the key's totals. The tracker may keep and modify the object. */
  add(key: string, amounts: Record<Metric, number>): void {
    const totals = this.#totals.get(key);
    if (totals === undefined) this.#totals.set(key, amounts);
    else for (const metric in amounts) totals[metric] += amounts[metric];
  }

  addAll(other: HotKeyTracker<Metric>): void {
    for (const [key, totals] of other.#totals) this.add(key, { ...totals });
  }

  /** Returns all keys with their totals, in descending order of `metric`. */
  ranking(metric: Metric): [key: string, totals: Readonly<Record<Metric, number>>][] {
    return [...this.#totals].sort(([, a], [, b]) => b[metric] - a[metric]);
  }

  /**
   * Above `keysMax` keys, keeps only the hottest half, shared equally among `metrics`. A hot key that is dropped by
   * mistake soon reappears.
   */
  trim(keysMax: number, metrics: readonly Metric[]): void {
    if (this.#totals.size <= keysMax) return;
    this.#totals = new Map(metrics.flatMap((metric) => this.ranking(metric).slice(0, keysMax / 2 / metrics.length)));
  }
}
