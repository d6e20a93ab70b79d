/** What a source holds but Cartwheel cannot: some search indexes, and other data of modules. */

import { SEARCH_INDEXES } from '../../datatypes/rdb/foreign-values.js';
import { shownName } from './key-report.js';
import type { ListedIndexes } from './search-indexes.js';

const LISTED_MAX = 100;
const MORE = 'further data of modules';

export const SKIP_ADVICE = '--skip-modules accepts the loss of search indexes, module values and other data of modules';

export class LeftBehind {
  readonly #descriptions: Set<string>;

  /** `onAdded` is called once for each description. `known` are those of an earlier run. */
  constructor(
    private readonly onAdded: (description: string) => void = () => undefined,
    known: readonly string[] = [],
  ) {
    this.#descriptions = new Set(known);
  }

  get descriptions(): string[] {
    return [...this.#descriptions];
  }

  add(description: string): void {
    const text = this.#descriptions.size < LISTED_MAX || this.#descriptions.has(description) ? description : MORE;
    if (this.#descriptions.has(text)) return;
    this.#descriptions.add(text);
    this.onAdded(text);
  }

  /** Records a command that is not replayed. */
  addCommand(name: string): void {
    this.add(`the effect of ${name.toUpperCase()}`);
  }

  /** Keeps the first reason. */
  addIndex(name: Buffer, reason?: string): void {
    if (this.#descriptionOf(name) === undefined) this.add(indexText(name) + (reason ? `: ${reason}` : ''));
  }

  /** Call when the index was copied, or dropped at the source. */
  removeIndex(name: Buffer): void {
    this.#descriptions.delete(this.#descriptionOf(name) ?? '');
  }

  /** Adds the source's indexes that the cluster lacks. A complete list replaces what an unreadable snapshot tells. */
  addMissingIndexes({ names, unnamed }: ListedIndexes, copied: readonly Buffer[]): void {
    for (const text of names.length === 0 || unnamed > 0 ? [] : this.#descriptions)
      if (text.startsWith(SEARCH_INDEXES)) this.#descriptions.delete(text);
    for (const name of names) if (!copied.some((each) => each.equals(name))) this.addIndex(name);
  }

  clear(): void {
    this.#descriptions.clear();
  }

  #descriptionOf(name: Buffer): string | undefined {
    return this.descriptions.find((text) => text.startsWith(indexText(name)));
  }
}

export function indexText(name: Buffer): string {
  return `search index ${shownName(name)}`;
}
