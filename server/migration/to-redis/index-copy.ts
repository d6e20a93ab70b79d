/** Keeps the search indexes of the target equal to those of the cluster. */

import { encodeIndex, type IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { ALL_INDEXES, type CopyState, indexKey } from './copy-state.js';
import { Refused } from './errors.js';

/** Both methods reject with `Refused` if the failure affects only this index. */
export interface IndexTarget {
  /** Keeps an existing index of that name. */
  createIndex(args: IndexArguments): Promise<void>;
  /** Keeps the documents. The index may be missing. */
  dropIndex(name: Buffer): Promise<void>;
}

export class IndexCopy {
  /** What was sent through this connection. A target that was disconnected may have lost any index. */
  readonly #sent = new Map<string, string | undefined>();

  constructor(
    private readonly target: IndexTarget,
    private readonly state: CopyState,
  ) {}

  /** Makes the next `update` send the changes again that the target has refused. */
  retryRefused(): void {
    for (const name of this.#sent.keys()) if (this.state.refused.has(indexKey(name))) this.#sent.set(name, '');
  }

  /** `indexes` are those of the cluster, or the reason why they cannot be read. */
  async update(indexes: readonly IndexArguments[] | Error): Promise<void> {
    const { copiedIndexes, refused } = this.state;
    if (indexes instanceof Error) return void refused.set(ALL_INDEXES, indexes.message);
    refused.delete(ALL_INDEXES);
    const wanted = new Map(indexes.map((args) => [args[0].toString('latin1'), args]));
    for (const name of new Set([...wanted.keys(), ...copiedIndexes.keys(), ...this.#sent.keys()])) {
      const args = wanted.get(name);
      const text = args && indexIdentity(args);
      if (this.#sent.has(name) && this.#sent.get(name) === text) continue;
      this.#sent.set(name, text);
      try {
        await this.#copy(name, args, text);
        refused.delete(indexKey(name));
        if (args === undefined) this.#sent.delete(name);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        refused.set(indexKey(name), error.message);
      }
    }
  }

  async #copy(name: string, args: IndexArguments | undefined, text: string | undefined): Promise<void> {
    const { copiedIndexes } = this.state;
    if (copiedIndexes.get(name) !== text) await this.target.dropIndex(Buffer.from(name, 'latin1'));
    if (args === undefined || text === undefined) return void copiedIndexes.delete(name);
    // Do this before the creation, because its reply may be lost.
    copiedIndexes.set(name, text);
    await this.target.createIndex(args);
  }
}

/** The value for `CopyState.copiedIndexes`. */
export function indexIdentity(args: IndexArguments): string {
  return encodeIndex(args).toString();
}
