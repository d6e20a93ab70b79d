/** Collections that have just become large, with their elements: whoever opens them need not read the rows. */
import type { Summary } from '../../census/tally.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Element } from '../../version/collection.js';
import { newestDot, siblingCount, type Written } from '../../version/encoded.js';
import { decodeHead } from '../../version/large-collection.js';
import { newerDotFirst } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import { isSame } from './agreement.js';
import { byName } from './element-runs.js';
import { type Grown, giveRows } from './growth.js';
import { GROWN_ELEMENTS_MAX, GROWN_KEPT_MAX } from './limits.js';

export class LatelyGrown {
  readonly #node: Coordination;
  /** By the name of the address, until they are opened, and what the own replica had then. */
  readonly #grown = new Map<string, Grown & { readonly summary: Summary }>();

  constructor(node: Coordination) {
    this.#node = node;
  }

  /** Gives each element of a collection that has become large a row, and then the key another head. */
  async giveRows(address: Address, written: Written): Promise<void> {
    const { elements } = this.#node.replica;
    try {
      // What a deleted collection has left under the key has to be hidden.
      await elements.summary(address);
    } catch (error) {
      if (error instanceof StoreError) return;
      throw error;
    }
    const grown = await giveRows(this.#node, address, written, elements.clock(address));
    if (grown === undefined || 'code' in grown || grown.elements.length > GROWN_ELEMENTS_MAX) return;
    elements.hide(address, decodeHead(grown.head).hidden);
    const summary = elements.knownSummary(address);
    if (summary === undefined || !grown.elements.every((element) => this.#isAsWritten(address, element))) return;
    for (const name of this.#grown.keys()) {
      if (this.#grown.size < GROWN_KEPT_MAX) break;
      this.#grown.delete(name);
    }
    this.#grown.set(address.name, { ...grown, summary });
  }

  /**
   * The elements of a collection that has just become large, if nobody else has written any. So the rows of what was deleted before under the
   * same key, which may be a million, need not be read.
   */
  take(address: Address, present: Buffer, own: Summary): readonly Element[] | undefined {
    const grown = this.#grown.get(address.name);
    if (grown === undefined) return undefined;
    this.#grown.delete(address.name);
    const { summary, elements, head } = grown;
    return isSame(summary, own) && present.equals(head) ? elements.toSorted(byName) : undefined;
  }

  /** Whether the own replica has an element as it was written here, and nothing beside it. */
  #isAsWritten(address: Address, { name, dot }: Element): boolean {
    const row = this.#node.replica.peek(address.element(name));
    return row !== undefined && row !== null && siblingCount(row) === 1 && newerDotFirst(newestDot(row), dot) === 0;
  }
}
