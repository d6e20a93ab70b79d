import type { Extent } from '../../census/collections.js';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { Durability } from '../../replica/replica.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Dot, VersionVector } from '../../version/object.js';
import type { Peer } from '../../wire/peer.js';

/** A lead has given the keys of a transaction to others, because it could not reach its node. It has written nothing. */
export const GIVEN_AWAY = {
  code: 'Overloaded',
  reason: 'the transaction took too long, and its keys were given to others',
} as const satisfies Failure;

/** A lead went away before anything was written. The transaction can begin anew, with the next one. */
export const LEAD_GONE = {
  code: 'Overloaded',
  reason: 'the nodes that lead its keys keep going away',
} as const satisfies Failure;

/** A key that an operation on several keys needs. */
export interface WantedKey {
  readonly address: Address;
  /** Whether its value matters. If not, it is only overwritten. */
  readonly reads: boolean;
  /** The operation has not named it, and may not need it. It is only taken along where nobody has to be waited for. */
  readonly isGuess?: boolean;
  /** Whether the transaction's node takes it for strict. */
  readonly isStrict?: boolean;
  /** Where the transaction reads the rows of a large collection: at its own replica, or at the lead. Undefined: it is given all elements. */
  readonly rows?: 'own' | 'asked' | undefined;
  /** What the transaction's node held of it when it asked, if that can count as a read. */
  readonly held?: HeldThere | undefined;
}

export interface HeldThere {
  /** 0: nothing. */
  readonly fingerprint: number;
  /** Monotonic. */
  readonly atUs: number;
}

/** These keys, each once. It is read if its value matters to anybody. */
export function eachOnce(wanted: readonly WantedKey[]): readonly WantedKey[] {
  const each = new Map<string, WantedKey>();
  for (const one of wanted) if (one.reads || !each.has(one.address.name)) each.set(one.address.name, one);
  return each.size === wanted.length ? wanted : [...each.values()];
}

/** A key that a transaction has taken, as its lead holds it. */
export interface TakenKey {
  readonly address: Address;
  readonly object: ObjectBytes | null;
  /** 8 bytes: the actor under which the lead would mint the next dot of the key. */
  readonly actor: Buffer;
  /** The epoch of a missing key. Undefined if the lead can't know that the key is missing. */
  readonly absentEpoch: Dot | undefined;
  /** Of a large collection that is given without its elements: what tells whether rows are the same. */
  readonly summary?: Summary | undefined;
  /** Beside that, for a node that is no replica. */
  readonly atLead?: RowsAtLead | undefined;
}

/** What a replica knows of the rows of a large collection: see `Elements`. */
export interface RowsAtLead {
  readonly clock: VersionVector;
  readonly extent: Extent | undefined;
}

/** What a lead gives a transaction. All dots that it has minted for these keys are below `counter`. */
export interface Taken {
  readonly counter: number;
  readonly keys: readonly TakenKey[];
  /** Of strict keys: see `KeysGiven`. */
  readonly terms?: Buffer | undefined;
}

/** An object that a transaction has written. */
export interface ChangedKey {
  readonly address: Address;
  readonly object: ObjectBytes;
}

export type TakeDone = (failure: Failure | undefined, taken: Taken | undefined) => void;

/** The keys of which a node is the lead, and which transactions have taken. */
export interface GivesKeys {
  /** HOT PATH. Whether plain writes have to ask `waits` first. */
  readonly areSome: boolean;
  /** Whether a transaction has the key. */
  isTaken(address: Address): boolean;
  /** Whether a transaction has the key. If so, `again` is called when it is the write's turn, and must write at once. */
  waits(address: Address, again: () => void): boolean;
  /**
   * Takes keys for transaction `id` of the node `owner`, one after the other in the order of their names, and reads them.
   * If it is asked again for the same transaction, that keeps its places, and `done` takes the place of the earlier one.
   */
  take(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): void;
  /** As `take`, if nobody has the keys or waits for them. Else it takes none, and `done` hears neither of a failure nor of keys. */
  add(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): void;
  /** As `add`, for a transaction that has keys here already. If these were given to others, it gets no more. */
  more(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): void;
  /**
   * Writes what a transaction has made of its keys here, and lets them go. `changed` has that of all its leads, the first
   * `own` are those of this one. If there are others, it is written in any case, because they may have written theirs.
   * `durability`: all of it is only merged here, as safely as that. The transaction's node sees to the other replicas.
   * If `changed` is empty, the keys were written without this node, which may lack that.
   */
  commit(
    owner: NodeId,
    id: number,
    changed: readonly ChangedKey[],
    own: number,
    done: (failure: Failure | undefined) => void,
    durability?: Durability,
  ): void;
  /** Whether a transaction still has its keys here. If so it keeps them for a while, as its node is there. */
  holds(owner: NodeId, id: number): Promise<boolean>;
  /** The transaction has not written the keys that it has here, or this node has all of that. */
  letGo(owner: NodeId, id: number): void;
  /** Others lead these keys, or have led them, so whoever has taken some has old ones. By the names of their addresses; all if absent. */
  letGoAll(isMeant?: (key: string) => boolean): void;
  /** A transaction of this node has begun to write. Gives `writing` back. */
  commits<T>(writing: Promise<T>): Promise<T>;
  /**
   * Resolves when all is written of the transactions whose ends this node knows, or that has taken too long. A lead may have gone with its part, and
   * the next one has to read it. Undefined: there are none.
   */
  whenWritten(): Promise<void> | undefined;
  /** Tells a node soon that a transaction of this one has ended everywhere. */
  letGoLater(peer: Peer, id: number): void;
  /** The node stops. Whoever tries something again and again for a transaction gives up. */
  stop(): void;
  readonly hasStopped: boolean;
  /** What is known to have been written by a transaction that had other leads too. */
  endOf(owner: NodeId, id: number): readonly ChangedKey[];
}
