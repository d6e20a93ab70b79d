import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { TakenKey, WantedKey } from './taken.js';
import type { ViewedKeys } from './viewed-keys.js';

/** Where an operation stands: behind all at earlier places in the same line. */
export interface PlaceInLine {
  readonly line: object;
  readonly at: number;
}

/** What a run has lacked. */
export interface Lacked {
  /** The keys that were not taken. The run stands if they turn out to be as assumed. */
  readonly missing: readonly Address[];
  /** It has ended early for want of them, and has to run again in any case. */
  readonly isStuck: boolean;
}

/** 'alone': it takes long, and has to run by itself. */
export type Ran = Lacked | 'alone';

/** For an operation that another node can run. Its bytes are the server's own. */
export interface Portable {
  /** At most `SENT_BYTES_MAX`. */
  request(): Buffer;
  /** It has run there, in place of `run`; `done` follows. Returns whether the answer can be read. */
  answered(answer: Buffer): boolean;
}

/** An operation on several keys. */
export interface JointOperation {
  /** Whose it is. What one client asks of a key takes effect in the order in which it was asked. */
  readonly client: object;
  /** Whether it may use keys that it does not name. It then comes after all others of its client of which that is true, whatever their keys. */
  readonly mayNeedMore: boolean;
  /** Whether it names strict keys. */
  readonly isStrict?: boolean | undefined;
  /** Each key once. */
  readonly keys: readonly WantedKey[];
  /**
   * Runs it. Most end during the call, and need no promise. Without `keys` it asks the cluster for any key, and others may come between.
   * `isAlone`: no other operation waits for it. If it takes long and is not, it ends early, and has to run once more.
   */
  readonly run: (keys: ViewedKeys | undefined, isAlone: boolean) => Ran | Promise<Ran>;
  /** Undefined: it runs at this node. */
  readonly portable?: Portable | undefined;
  /** Hears why the operation could not run, or why what it wrote may not have taken effect. */
  readonly done: (failure: Failure | undefined) => void;
}

/** Runs operations, each as one step. */
export interface RunsOperations {
  /** `after`: where an operation of the same client with some of the keys stands that has not ended. */
  run(operation: JointOperation, after: PlaceInLine | undefined): PlaceInLine;
  /** A lead has given this key to a transaction of this node. */
  wasGiven(key: TakenKey): void;
}

/** What decides which operations have to keep their order. */
type Needs = Pick<JointOperation, 'client' | 'mayNeedMore' | 'keys'>;

/** Those in one line are of one client, and have to take effect in their order. */
export function inLines<T>(all: readonly T[], needsOf: (one: T) => Needs): readonly (readonly T[])[] {
  const clients = new Map<object, T[]>();
  for (const one of all) {
    const { client } = needsOf(one);
    const its = clients.get(client);
    if (its === undefined) clients.set(client, [one]);
    else its.push(one);
  }
  return [...clients.values()].flatMap((its) => byKeys(its, needsOf));
}

/** The operations in groups that have no key in common, each in its order. */
export function byKeys<T>(all: readonly T[], needsOf: (one: T) => Needs): readonly (readonly T[])[] {
  /** Of each operation an earlier one of its group, or itself. */
  const earlier = all.map((_, at) => at);
  const firstOf = (at: number): number => {
    let first = at;
    while (earlier[first] !== first) first = earlier[first];
    earlier[at] = first;
    return first;
  };
  const users = new Map<unknown, number>();
  for (const [at, one] of all.entries()) {
    const { client, mayNeedMore, keys } = needsOf(one);
    const names: readonly unknown[] = keys.map(({ address }) => address.name);
    for (const name of mayNeedMore ? [...names, client] : names) {
      const [its, own] = [firstOf(users.get(name) ?? at), firstOf(at)];
      earlier[Math.max(its, own)] = Math.min(its, own);
      users.set(name, at);
    }
  }
  const groups = new Map<number, T[]>();
  for (const [at, one] of all.entries()) {
    const group = groups.get(firstOf(at));
    if (group === undefined) groups.set(at, [one]);
    else group.push(one);
  }
  return [...groups.values()];
}
