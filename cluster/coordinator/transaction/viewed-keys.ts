/** The keys that a transaction has taken, with what has been made of them so far. Several operations may use them in turn. */
import type { Failure } from '../../failure.js';
import type { OpenKey } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { LentKey } from '../leading/runs-turns.js';
import type { Taken, TakenKey } from './taken.js';

/** A key of a transaction, and what has become of it. */
export interface ViewedKey {
  readonly taken: TakenKey;
  object: ObjectBytes | null;
  /** The elements of a large collection, of which `object` is the head. Undefined once the key holds something else. */
  lent: LentKey | undefined;
  /** In place of `lent`, as long as no command has needed the elements: opens them. */
  lendLater?: Lend | undefined;
  /** A collection of one row, on which commands run one after the other. What they have written is not in `object` yet. */
  opened: OpenKey | undefined;
}

/** Opens a large collection whose rows this node has. Undefined: the key holds none, or it resolves to that: it is not open, nor needed. */
export type Lend = (
  taken: TakenKey,
  mint: () => number,
  isNeeded: boolean,
) => Promise<LentKey | Failure | undefined> | undefined;

export class ViewedKeys {
  readonly #lent: LentKey[] = [];
  #hasEnded = false;
  /** What undoes each change, in their order. */
  readonly #undo: (() => void)[] = [];
  readonly #keys = new Map<string, ViewedKey>();
  /** The counter of the next dot: above all that the leads have minted for these keys. */
  #counter = 0;
  /** To be called by what takes long, again and again: others may not have the keys meanwhile. */
  readonly goesOn: () => void;

  constructor(goesOn: () => void) {
    this.goesOn = goesOn;
  }

  /** A lead has given more keys. `lend` opens large collections. Returns why it could not. */
  async add({ counter, keys }: Taken, lend: Lend): Promise<Failure | undefined> {
    this.#counter = Math.max(this.#counter, counter);
    for (const taken of keys) {
      const viewed: ViewedKey = { taken, object: taken.object, lent: undefined, opened: undefined };
      const lending = lend(taken, this.mint, false);
      const failure = lending && this.#took(viewed, await lending, lend);
      if (failure !== undefined) return failure;
      this.#keys.set(taken.address.name, viewed);
    }
    return undefined;
  }

  /** Opens the large collections under these keys that were left closed. Returns why it could not. */
  async lendNow(addresses: readonly Address[]): Promise<Failure | undefined> {
    for (const { name } of addresses) {
      const viewed = this.#keys.get(name);
      const lend = viewed?.lendLater;
      const failure = viewed && lend && this.#took(viewed, await lend(viewed.taken, this.mint, true), lend);
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  #took(viewed: ViewedKey, lent: LentKey | Failure | undefined, lend: Lend): Failure | undefined {
    if (lent !== undefined && 'code' in lent) return lent;
    viewed.lent = lent;
    viewed.lendLater = lent === undefined ? lend : undefined;
    if (lent !== undefined) this.#lent.push(lent);
    if (this.#hasEnded) this.end();
    return undefined;
  }

  /** No command runs on them any more. */
  end(): void {
    this.#hasEnded = true;
    for (const lent of this.#lent.splice(0)) lent.giveBack();
  }

  get({ name }: Address): ViewedKey | undefined {
    return this.#keys.get(name);
  }

  readonly mint = (): number => this.#counter++;

  /** Something is about to change. */
  changes(undo: () => void): void {
    this.#undo.push(undo);
  }

  /** Returns what undoes all changes from now on. */
  savepoint(): () => void {
    const undo = this.#undo;
    const { length } = undo;
    return () => {
      while (undo.length > length) undo.pop()?.();
    };
  }
}
