/**
 * Scans of a collection that is not open. They go by the order of its rows, so each step reads only what it gives. A name does not fit in a cursor,
 * so the lead remembers where each scan stands. Whoever does not know such a cursor begins the scan anew, in the order that needs no memory
 * (`server/datatypes/by-name.ts`).
 */

import type { Random } from '../ports/random.js';
import type { Address } from '../ring/address.js';
import type { Replica } from '../storage/replica/replica.js';
import type { ScanStep } from './data-type.js';
import type { ScanAsked } from './key-command.js';
import { NAME_CURSOR_MIN } from './key-command.js';
import { CURSORS_MAX, OPENED_AT_ONCE } from './limits.js';

const CURSOR_BYTES = 5;

/** Where a cursor stands. `before`: the one that has led to it, which a client may send again. */
interface Place {
  readonly owner: string;
  readonly from: string;
  readonly before: number;
}

export class ScansByName {
  /** By cursor. The oldest comes first. */
  readonly #places = new Map<number, Place>();

  constructor(
    private readonly replica: Replica,
    private readonly random: Random,
  ) {}

  /** Whether `read` can do it. */
  takes({ name }: Address, { cursor, count }: ScanAsked): boolean {
    if (count > OPENED_AT_ONCE) return false;
    return cursor === 0 || this.#places.get(cursor)?.owner === name;
  }

  /** The next step of each scan, by its cursor, and the names that they have. Undefined: a cursor is forgotten by now. Rejects with `StoreError`. */
  async read(
    address: Address,
    scans: readonly ScanAsked[],
  ): Promise<{ steps: Map<number, ScanStep>; names: string[] } | undefined> {
    const steps = new Map<number, ScanStep>();
    const names: string[] = [];
    for (const { cursor, count } of scans) {
      const place = this.#places.get(cursor);
      if (steps.has(cursor)) continue;
      if (cursor !== 0 && place === undefined) return undefined;
      const from = place?.from ?? '';
      const rows = await this.replica.elements.read(address, { from, most: count + 1, isShown: true });
      for (const { name } of rows.slice(0, count)) names.push(name);
      const to = rows.at(count)?.name;
      const next = to === undefined ? 0 : NAME_CURSOR_MIN + this.random.bytes(CURSOR_BYTES).readUIntLE(0, CURSOR_BYTES);
      if (to !== undefined) this.#places.set(next, { owner: address.name, from: to, before: cursor });
      if (place !== undefined) this.#places.delete(place.before);
      steps.set(cursor, { from, to, next });
    }
    for (const cursor of this.#places.keys()) {
      if (this.#places.size <= CURSORS_MAX) break;
      this.#places.delete(cursor);
    }
    return { steps, names };
  }
}
