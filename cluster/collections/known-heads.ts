/**
 * HOT PATH. Remembers the names in the heads of paged collections between batches. A batch can then take a head from
 * the replica's cache, instead of reading a range of rows.
 */

import type { ChangedRows } from '../storage/counts/changed-rows.js';
import type { Elements } from '../storage/replica/elements.js';
import { FIRST_PAGE_NAME } from './data-type.js';
import { KNOWN_HEADS_MAX } from './limits.js';
import type { ManyRows } from './many-rows.js';

interface KnownHead {
  readonly names: Set<string>;
  readonly header: Buffer;
  /** The rows that others have written since. */
  readonly changed: ChangedRows;
}

export class KnownHeads {
  /** By address name, the least recently used first. */
  readonly #heads = new Map<string, KnownHead>();

  constructor(private readonly elements: Pick<Elements, 'isFollowed'>) {}

  /** Call for a collection that does not stay loaded. */
  keep(rows: ManyRows): void {
    const { address, changed, headerValue, loader, source } = rows;
    const names = loader.isByName ? loader.headNames : loadedHead(rows);
    if (names === undefined || !source.isLocal) return;
    this.#heads.set(address.name, { names, header: headerValue, changed });
    if (this.#heads.size > KNOWN_HEADS_MAX) this.#heads.delete(this.#heads.keys().next().value ?? '');
  }

  /** Passes the names on to a fresh load of the collection. Call before tracking its changes again. */
  passTo({ address, headerValue, loader, source }: ManyRows): void {
    const known = source.isLocal ? this.#heads.get(address.name) : undefined;
    if (known === undefined) return;
    this.#heads.delete(address.name);
    if (!known.header.equals(headerValue) || !this.elements.isFollowed(address, known.changed)) return;
    for (const name of known.changed.names) if (name < FIRST_PAGE_NAME) known.names.add(name);
    loader.headNames = known.names;
  }
}

/** Returns the names in the head of a paged collection that has become too large to stay loaded. */
function loadedHead(rows: ManyRows): Set<string> | undefined {
  if (!rows.isComplete || rows.type.isWorthCaching?.(rows.value) !== false) return undefined;
  const names = new Set<string>();
  for (const { name } of rows.each()) {
    if (name >= FIRST_PAGE_NAME) break;
    names.add(name);
  }
  return names;
}
