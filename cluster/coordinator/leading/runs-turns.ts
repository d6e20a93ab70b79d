import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { CommandRequest, OpenKey, Side } from '../../ports/commands.js';
import type { Store } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Written } from '../../version/encoded.js';
import type { Peer } from '../../wire/peer.js';
import type { LongAnswers } from '../collections/long-answers.js';
import type { ChangedKey, RowsAtLead, WantedKey } from '../transaction/taken.js';
import type { Asked } from './asked.js';

/** A transaction has the key for long, or the lead works on a large collection. It has not run what another node has asked for, which asks again. */
export const OPENING = { code: 'Overloaded', reason: 'a large collection is being read' } as const satisfies Failure;

/** Also of a failure that another node has told. */
export function isOpening(failure: Failure | undefined): boolean {
  return failure?.code === OPENING.code && failure.reason === OPENING.reason;
}

/** A key as its lead gives it to a transaction. */
export interface GivenKey {
  /** With all elements, unless there is a summary. */
  readonly object: ObjectBytes;
  /** What tells whether another replica has the same rows of a large collection. */
  readonly summary?: Summary;
  readonly atLead?: RowsAtLead | undefined;
}

/** The source of dots for what a transaction writes of a key. */
export interface KeyMinting {
  /** 8 bytes. */
  readonly actor: Buffer;
  /** Returns the next counter. */
  readonly mint: () => number;
}

/**
 * A large collection while a transaction of this node has it. Only the rows that change are written.
 */
export interface LentKey {
  readonly key: OpenKey;
  /** What takes the place of the whole collection, once it is empty. */
  readonly emptied: Written;
  /** Takes note that a command needs elements at this side of the gap of `key`, or all of them. */
  needs(side: Side | 'all'): void;
  /**
   * Gives `key` the elements with these names; undefined: all. If that has to wait, it `isShort` from now on. False: some are not in memory, and
   * count as absent until `readMore`, before which all that was done since has to be undone.
   */
  has(names: readonly string[] | undefined): boolean;
  /** As `has`, for what this request looks at. One that meets a gap throws instead. */
  prepare(request: CommandRequest): boolean;
  /** Whether it lacks some that are needed. */
  readonly isShort: boolean;
  /** Reads these. `goesOn` is called now and then meanwhile. */
  readMore(goesOn: () => void): Promise<Failure | undefined>;
  /** The rows that the transaction has changed. `hasHead`: the key's own row is written anyway. */
  rows(hasHead: boolean): Promise<readonly ChangedKey[] | Failure>;
  /** Ends the transaction's use. What it has written is read once more from the replica, as it may not get there. */
  giveBack(): void;
}

/** Has long collections open before commands need them. Nothing rejects. */
export interface KeepsOpen {
  /** This node would lead the key next. */
  openAhead(address: Address): void;
  /** This node has received all rows of a partition. False: it opens what it is going to lead there, and has to be asked again. */
  isReadyFor(partition: Partition): boolean;
  /** Finds what the last run has left. To be called before any row is written. */
  recall(store: Store): Promise<void>;
  /** Whether it still reads the rows of collections that it led when it was killed. */
  readonly isReopening: boolean;
  /** The node stops. Resolves to what saves the collections. That may take long, and nothing is lost without it. */
  stop(): Promise<() => Promise<void>>;
}

export interface RunsTurns {
  readonly longAnswers: LongAnswers;
  readonly kept: KeepsOpen;
  /** Runs what somebody asks of a key that this node leads. */
  run(address: Address, asked: Asked): void;

  /** Somebody has the key's turn for long. Other nodes ask again from now on, instead of waiting for theirs. */
  takesLong(address: Address): void;
  isOver(address: Address): void;

  /** Others may have written to the collection what this node lacks. It is compared with theirs before it is used again. */
  mayLack(address: Address): void;

  /** About the most memory that open collections have taken since the last call. */
  takeOpenBytes(): number;

  /** Closes collections that are no more, or that nobody uses. */
  tidy(): void;

  /** A transaction has made this of a key that this node leads. Gives the elements rows if there are too many for one value. */
  grow(address: Address, object: ObjectBytes): void;

  /** Makes the rows of a large collection, whose head is in memory, the same here and at a peer. Resolves to whether they are. */
  agree(address: Address, peer: Peer): Promise<boolean>;

  /** The object of a key for a transaction, whose node may read the rows of a large collection. Asserts that the key is taken. */
  give(address: Address, object: ObjectBytes, rows: WantedKey['rows']): Promise<GivenKey | Failure>;

  /**
   * Opens a large collection for a transaction of this node, with all that its lead had when it gave it. `lead`: undefined if that is this
   * node. Unless it `isNeeded`, one that would have to be read first is not opened: then this resolves to undefined.
   */
  lend(
    address: Address,
    given: GivenKey & { readonly summary: Summary },
    lead: Peer | undefined,
    minting: KeyMinting,
    isNeeded: boolean,
  ): Promise<LentKey | Failure | undefined>;
}
