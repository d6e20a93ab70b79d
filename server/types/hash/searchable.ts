/** HOT PATH. A hash as a document: an identifier is the name of a field. */

import type { Element } from '../../../cluster/versioning/collection.js';
import type { Content, Searchable, Selector } from '../searchable.js';

/** Up to this many fields are searched in order, which is faster than building a map. */
const SCANNED_FIELDS_MAX = 16;

class HashContent implements Content {
  #byName: ReadonlyMap<string, Buffer> | undefined;

  constructor(private readonly fields: readonly Element[]) {}

  select(selector: Selector): readonly Buffer[] {
    const value = this.text(selector);
    return value === undefined ? [] : [value];
  }

  text({ identifier }: Selector): Buffer | undefined {
    if (this.fields.length > SCANNED_FIELDS_MAX) {
      this.#byName ??= new Map(this.whole());
      return this.#byName.get(identifier);
    }
    for (const { name, value } of this.fields) if (name === identifier) return value;
    return undefined;
  }

  whole(): readonly (readonly [string, Buffer])[] {
    return this.fields.map(({ name, value }) => [name, value]);
  }
}

export const searchableHash: Searchable = {
  on: 'HASH',
  hasTypes: false,
  selector: (identifier) => ({ identifier }),
  contentOf: (elements) => new HashContent(elements),
};
