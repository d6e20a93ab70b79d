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
  /** Whether commands have run on it before it was taken. */
  readonly isAssumed?: true;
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
  /** Not taken yet. */
  readonly #assumed = new Map<string, ViewedKey>();
  readonly #assume: (address: Address) => Taken | undefined;
  /** The counter of the next dot: above all that the leads have minted for these keys. */
  #counter = 0;
  /** To be called by what takes long, again and again: others may not have the keys meanwhile. */
  readonly goesOn: () => void;

  /** `assume`: what the lead of a key would probably give. */
  constructor(goesOn: () => void, assume: (address: Address) => Taken | undefined) {
    this.goesOn = goesOn;
    this.#assume = assume;
  }

  /** How many keys are taken. */
  get size(): number {
    return this.#keys.size;
  }

  /** A key that is not taken, as it probably is. Nothing that is made of it is written, unless its lead gives the same. */
  assume(address: Address): ViewedKey | undefined {
    const known = this.#assumed.get(address.name);
    if (known !== undefined) return known;
    const assumed = this.#assume(address);
    if (assumed === undefined) return undefined;
    const [taken] = assumed.keys;
    this.#counter = Math.max(this.#counter, assumed.counter);
    const viewed: ViewedKey = { taken, object: taken.object, lent: undefined, opened: undefined, isAssumed: true };
    this.#assumed.set(address.name, viewed);
    return viewed;
  }

  /** Whether the key is taken by now, and was as assumed. */
  readonly wasAssumed = (address: Address): boolean => this.get(address)?.isAssumed === true;

  forgetAssumed(): void {
    this.#assumed.clear();
  }

  /** A lead has given more keys. `lend` opens large collections. Returns why it could not. */
  async add({ counter, keys }: Taken, lend: Lend): Promise<Failure | undefined> {
    this.#counter = Math.max(this.#counter, counter);
    for (const taken of keys) {
      const assumed = this.#assumed.get(taken.address.name);
      if (assumed !== undefined && isAsAssumed(taken, assumed.taken)) {
        this.#keys.set(taken.address.name, assumed);
        continue;
      }
      const viewed: ViewedKey = { taken, object: taken.object, lent: undefined, opened: undefined };
      const lending = lend(taken, this.mint, false);
      const failure = lending && this.#took(viewed, await lending, lend);
      if (failure !== undefined) return failure;
      this.#keys.set(taken.address.name, viewed);
    }
    return undefined;
  }

  /** Opens the large collections under these keys that were left closed, or reads more of them. Returns why it could not. */
  async lendNow(addresses: readonly Address[]): Promise<Failure | undefined> {
    for (const { name } of addresses) {
      const viewed = this.#keys.get(name);
      const lend = viewed?.lendLater;
      const failure =
        viewed && lend
          ? this.#took(viewed, await lend(viewed.taken, this.mint, true), lend)
          : await viewed?.lent?.readMore(this.goesOn);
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

/** Whether commands do the same on both. */
function isAsAssumed({ object, actor, absentEpoch }: TakenKey, assumed: TakenKey): boolean {
  const isSame = object === null || assumed.object === null ? object === assumed.object : object.equals(assumed.object);
  const isSameEpoch =
    absentEpoch?.actor === assumed.absentEpoch?.actor && absentEpoch?.counter === assumed.absentEpoch?.counter;
  return isSame && isSameEpoch && actor.equals(assumed.actor);
}
