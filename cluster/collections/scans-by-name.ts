/**
 * Scans an unloaded collection in row order, so that each step reads only the rows that it returns. A name does not fit
 * in a cursor, so the leader stores each scan's position. A node that does not know a cursor restarts the scan, in the
 * stateless order (`server/datatypes/element-map.ts`) unless the collection is too large to load for that.
 */

import type { Random } from '../ports/random.js';
import type { Address } from '../ring/address.js';
import type { Replica } from '../storage/replica/replica.js';
import type { ScanStep } from './data-type.js';
import type { ScanRequest } from './key-command.js';
import { NAME_CURSOR_MIN } from './key-command.js';
import { CURSORS_MAX, LOAD_BATCH_SIZE } from './limits.js';

const CURSOR_BYTES = 5;

/** The position of a cursor. `before` is the previous cursor, which a client may resend. */
interface ScanPosition {
  readonly owner: string;
  readonly from: string;
  readonly before: number;
}

export class ScansByName {
  /** Keyed by cursor, oldest first. */
  readonly #positions = new Map<number, ScanPosition>();

  constructor(
    private readonly replica: Replica,
    private readonly random: Random,
  ) {}

  /** Whether `read` can serve this scan request in full, and without a restart. */
  canServe({ name }: Address, { cursor, count }: ScanRequest): boolean {
    if (count > LOAD_BATCH_SIZE) return false;
    return cursor === 0 || this.#positions.get(cursor)?.owner === name;
  }

  /**
   * Reads the next step of each scan. Returns the steps by cursor and their element names.
   * Rejects with `StoreError`.
   */
  async read(
    address: Address,
    scans: readonly ScanRequest[],
  ): Promise<{ steps: Map<number, ScanStep>; names: string[] }> {
    const steps = new Map<number, ScanStep>();
    const names: string[] = [];
    for (const scan of scans) {
      const [cursor, count] = [scan.cursor, Math.min(scan.count, LOAD_BATCH_SIZE)];
      const known = this.#positions.get(cursor);
      const position = known?.owner === address.name ? known : undefined;
      if (steps.has(cursor)) continue;
      const from = position?.from ?? '';
      const rows = await this.replica.elements.fingerprints(address, { from, limit: count + 1, visibleOnly: true });
      for (const { name } of rows.slice(0, count)) names.push(name);
      const to = rows.at(count)?.name;
      const next = to === undefined ? 0 : NAME_CURSOR_MIN + this.random.bytes(CURSOR_BYTES).readUIntLE(0, CURSOR_BYTES);
      if (to !== undefined) this.#positions.set(next, { owner: address.name, from: to, before: cursor });
      if (position !== undefined) this.#positions.delete(position.before);
      steps.set(cursor, { from, to, next });
    }
    for (const cursor of this.#positions.keys()) {
      if (this.#positions.size <= CURSORS_MAX) break;
      this.#positions.delete(cursor);
    }
    return { steps, names };
  }
}
