/**
 * HOT PATH. Reads one key from the local replica, without filling its cache or marking the key as used. Rows that are
 * not in memory are fetched first. The key is then read in one step, so that no write appears in part.
 */

import type { KeyState } from '../../../cluster/collections/data-type.js';
import { keyStateOf } from '../../../cluster/collections/key-state.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { StoreError } from '../../../cluster/ports/store.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import type { LargeHeader } from '../../../cluster/versioning/large-collection.js';
import type { IndexDefinition } from '../definition/definition.js';
import { FETCHES_PER_KEY_MAX, KEY_READ_BYTES, VISIBLE_SEARCH_ROWS } from '../limits.js';
import type { FirstFields } from './first-fields.js';
import {
  type ElementRows,
  type KeyReading,
  type NamedRow,
  NO_VALUE,
  readKey,
  readPlainKey,
  visibleElement,
} from './key-reading.js';

export interface ReadSource {
  readonly node: Pick<ClusterNode, 'replica' | 'keyspaces' | 'clock'>;
  readonly definition: IndexDefinition;
  readonly firstFields: FirstFields;
}

/** What the last attempt lacked. */
type Lack = { readonly rows: readonly Address[] } | { readonly header: LargeHeader; readonly held: KeyState };

export class LocalRead implements ElementRows {
  /** The size of the rows that the last attempt has read. */
  bytes = 0;
  /** By address name. A row in the cache is at least as new. */
  #fetched: Map<string, ObjectBytes | null> | undefined;
  #lack: Lack | undefined;
  #fetches = 0;
  #hasFailed = false;
  #pageRows: number = VISIBLE_SEARCH_ROWS.first;

  /** `record` is the key's own row, if the caller has it. */
  constructor(
    private readonly source: ReadSource,
    readonly address: Address,
    private readonly record?: Buffer,
  ) {}

  /** Returns undefined if `fetch` is needed. The document's content is valid only until the replica is written. */
  attempt(): KeyReading | 'unreadable' | undefined {
    const { address } = this;
    const { node, definition } = this.source;
    if (this.#hasFailed) return 'unreadable';
    const held = this.#row(address);
    const object = held === undefined ? this.record : held;
    if (object === null) return NO_VALUE;
    if (object === undefined) {
      this.#lack = { rows: [address] };
      return undefined;
    }
    this.bytes = object.length;
    const nowMs = node.clock.nowMs();
    return (
      readPlainKey(definition, address.key, object, { nowMs, flushedUpTo: node.replica.flushedUpTo(address.db) }) ??
      readKey(definition, address.key, object, keyStateOf(node, address, object, nowMs), this)
    );
  }

  /** Never rejects. */
  async fetch(): Promise<void> {
    const lack = this.#lack;
    if (lack === undefined || ++this.#fetches > FETCHES_PER_KEY_MAX) this.#hasFailed = true;
    else if ('rows' in lack) await Promise.all(lack.rows.map((row) => this.#fetchRow(row)));
    else await this.#findVisible(lack.header, lack.held).catch((error) => this.#storeFailed(error));
  }

  named(names: readonly string[]): (ObjectBytes | null)[] | undefined {
    const addresses = names.map((name) => this.address.element(name));
    const rows = addresses.map((address) => this.#row(address));
    for (const row of rows) this.bytes += KEY_READ_BYTES + (row?.length ?? 0);
    if (rows.every((row) => row !== undefined)) return rows;
    // The rows that are cached now may be evicted before the next attempt.
    this.#lack = { rows: this.record === undefined ? [this.address, ...addresses] : addresses };
    return undefined;
  }

  firstVisible(header: LargeHeader, held: KeyState): NamedRow | null | undefined {
    const name = this.source.firstFields.boundOf(this.address.key, header, held.nowMs);
    if (name === null) return null;
    if (name !== undefined) {
      const row = this.named([name])?.[0];
      if (row === undefined) return undefined;
      if (row !== null && visibleElement(name, row, header, held) !== undefined) return { name, row };
    }
    if (this.#isKnownEmpty(header)) return null;
    this.#lack = { header, held };
    return undefined;
  }

  /** The counts spare a scan of the rows that a deletion has left. They must get only the current header. */
  #isKnownEmpty({ hidden }: LargeHeader): boolean {
    const { replica } = this.source.node;
    if (replica.inspect(this.address) === undefined) return false;
    replica.elements.hide(this.address, hidden);
    return replica.elements.knownSummary(this.address)?.count === 0;
  }

  #row(address: Address): ObjectBytes | null | undefined {
    const { replica } = this.source.node;
    const cached = replica.inspect(address);
    if (cached === undefined) return this.#fetched?.get(address.name);
    return cached && (replica.survivorsOf(address.db, cached) ?? null);
  }

  #keep({ name }: Address, object: ObjectBytes | null): void {
    this.#fetched ??= new Map();
    this.#fetched.set(name, object);
  }

  #fetchRow(address: Address): Promise<void> {
    return new Promise((resolve) => {
      this.source.node.replica.readWithoutCaching(address, {
        loaded: (failure, object) => {
          this.#hasFailed ||= failure !== undefined;
          this.#keep(address, object === undefined ? null : Buffer.from(object));
          resolve();
        },
      });
    });
  }

  /** Reads one page, so that a key with very many invisible rows becomes unsure instead of delaying the round. */
  #findVisible(header: LargeHeader, held: KeyState): Promise<void> {
    const { firstFields, node } = this.source;
    const { address } = this;
    return firstFields.advance(address.key, header, node.clock, async (from) => {
      const { elements, next } = await node.replica.elements.page(address, from, this.#pageRows);
      const found = elements.find(({ name, object }) => visibleElement(name, object, header, held) !== undefined);
      if (found === undefined) this.#pageRows = VISIBLE_SEARCH_ROWS.later;
      else this.#keep(address.element(found.name), found.object);
      return found?.name ?? next ?? null;
    });
  }

  #storeFailed(error: unknown): void {
    if (!(error instanceof StoreError)) throw error;
    this.#hasFailed = true;
  }
}
