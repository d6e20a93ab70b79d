/** What a source holds but Cartwheel cannot: search indexes and other data of modules. */

import type { NodeReply } from '../../client/node-client.js';
import { SEARCH_INDEXES } from '../../datatypes/rdb/foreign-values.js';
import { shownName } from './key-report.js';

const LISTED_MAX = 100;
const MORE = 'further data of modules';
const UNKNOWN_COMMAND = /^ERR unknown command/;
const INDEX_COUNT = /^search_number_of_indexes:(\d+)/m;
/** RediSearch replicates some commands under internal names, such as `FT._CREATEIFNX` and `_FT.CREATE`. */
const INDEX_COMMAND = /^_?ft\._?(create|drop)/;
/** `FT.SUGADD` and `FT.SUGDEL` write keys, and are treated like any command on a module's key. */
const SEARCH_COMMAND = /^_?ft\.(?!sug)/;

export const SKIP_ADVICE = 'Cartwheel cannot load modules. --skip-modules accepts the loss of their data';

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

  /** Adds the result of `listSearchIndexes`, which is more precise than what a snapshot tells. */
  addIndexes(listed: readonly string[]): void {
    for (const text of listed.length === 0 ? [] : this.#descriptions)
      if (text.startsWith(SEARCH_INDEXES)) this.#descriptions.delete(text);
    for (const text of listed) this.add(text);
  }

  /** Records a command that is not replayed. `name` is in lower case, and `index` is the first argument. */
  addCommand(name: string, index: Buffer = Buffer.alloc(0)): void {
    const verb = INDEX_COMMAND.exec(name)?.[1];
    if (verb === 'drop') this.#descriptions.delete(indexText(index));
    else this.add(verb === 'create' ? indexText(index) : `the effect of ${name.toUpperCase()}`);
  }

  clear(): void {
    this.#descriptions.clear();
  }
}

/** `name` is in lower case. */
export function isSearchCommand(name: string): boolean {
  return SEARCH_COMMAND.test(name);
}

/** Describes the search indexes of a server. Rejects only if `call` does. */
export async function listSearchIndexes(call: (...words: string[]) => Promise<NodeReply>): Promise<string[]> {
  const listed = await call('FT._LIST');
  if (listed instanceof Error && UNKNOWN_COMMAND.test(listed.message)) return [];
  const names = Array.isArray(listed) ? listed : [];
  // The user may lack the permission for `FT._LIST`, and valkey-search lists only the selected database.
  const count = Number(INDEX_COUNT.exec(String(await call('INFO', 'everything')))?.[1] ?? 0);
  const unnamed = count > names.length ? [`${SEARCH_INDEXES} that FT._LIST did not name: ${count - names.length}`] : [];
  return [...names.map((name) => indexText(Buffer.isBuffer(name) ? name : Buffer.from(String(name)))), ...unnamed];
}

function indexText(name: Buffer): string {
  return `search index ${shownName(name)}`;
}
