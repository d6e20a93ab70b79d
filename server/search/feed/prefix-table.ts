/** HOT PATH. Finds the owners of all prefixes of a key, in time logarithmic in the number of prefixes. */

interface Row<T> {
  readonly prefix: string;
  readonly owners: T[];
  /** The row of the longest shorter prefix of `prefix`. */
  readonly parent: Row<T> | undefined;
}

export class PrefixTable<T> {
  /** Sorted by prefix. */
  readonly #rows: Row<T>[] = [];

  constructor(owners: readonly T[], prefixesOf: (owner: T) => readonly string[]) {
    const pairs = owners.flatMap((owner) => outermost(prefixesOf(owner)).map((prefix) => ({ prefix, owner })));
    for (const { prefix, owner } of pairs.sort((a, b) => compare(a.prefix, b.prefix))) {
      const parent = longestOf(this.#rows.at(-1), prefix);
      if (parent?.prefix === prefix) parent.owners.push(owner);
      else this.#rows.push({ prefix, owners: [owner], parent });
    }
  }

  /** Visits each owner at most once. */
  forEach<A, B>(key: string, visit: (owner: T, first: A, second: B) => void, first: A, second: B): void {
    const rows = this.#rows;
    let [low, high] = [0, rows.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (rows[middle].prefix <= key) low = middle + 1;
      else high = middle;
    }
    // Every prefix of the key is also a prefix of the last row that is not after the key.
    for (let row = low === 0 ? undefined : longestOf(rows[low - 1], key); row !== undefined; row = row.parent)
      for (const owner of row.owners) visit(owner, first, second);
  }
}

/** Returns the prefixes that no other one covers, in order. */
export function outermost(prefixes: readonly string[]): string[] {
  const kept: string[] = [];
  for (const prefix of prefixes.toSorted(compare))
    if (kept.length === 0 || !prefix.startsWith(kept[kept.length - 1])) kept.push(prefix);
  return kept;
}

function longestOf<T>(start: Row<T> | undefined, key: string): Row<T> | undefined {
  let row = start;
  while (row !== undefined && !key.startsWith(row.prefix)) row = row.parent;
  return row;
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
