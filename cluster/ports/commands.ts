/** What the server runs on one key, at the node that coordinates it: commands of collections, and others that compute a value. */
import type { PackedElements } from '../packed/packed-elements.js';
import type { CollectionType, Element } from '../version/collection.js';
import type { FoldedSibling } from '../version/counter-fold.js';
import type { Written } from '../version/encoded.js';
import type { Dot, VersionVector } from '../version/object.js';

/** Cursors of scans that go by names are from this one on, and below twice as much. */
export const NAME_CURSOR_MIN = 2 ** 48;

export interface ScanAsked {
  readonly cursor: number;
  readonly count: number;
}

/** A scan gives the names from `from` on, and before `to` if there is one. `next`: its cursor then. */
export interface ScanStep {
  readonly from: string;
  readonly to: string | undefined;
  readonly next: number;
}

/** What commands find. */
export interface KeyHeld {
  /** The newest value, if it lives. */
  readonly newest: FoldedSibling | undefined;
  /** Values that live beside it, because their writers did not know of each other. */
  readonly beside?: readonly FoldedSibling[];
  /** Of a collection whose elements have rows of their own: these, or the first of them. `OpenKey.take` gets the others. */
  readonly elements?: readonly Element[];
  /** How many elements it has beside these, if they do not matter for what runs. */
  readonly others?: number;
  /** What the scans that run are to give of `elements`, by their cursors. */
  readonly scans?: ReadonlyMap<number, ScanStep>;
  /** What deletions of collections under this key have seen. A new collection begins with it. */
  readonly seen: VersionVector;
  /** What was written up to this counter is gone with a flush. */
  readonly flushedUpTo: number;
  readonly nowMs: number;
  /** The place of the node that runs the commands among those of the key: no other one that may run some has the same. */
  readonly place?: number;
  /** A new dot, for what commands write into a collection. */
  readonly dot: () => Dot;
}

/** A request of the server's own: its bytes, or what makes them for another node. */
export type CommandRequest = Buffer | { readonly bytes: Buffer };

/** So many elements of a list or a stream are not here. All that are before `from`, and from `to` on, are. */
export interface Gap {
  readonly from: string;
  readonly to: string;
  readonly count: number;
}

/** Of a gap. */
export type Side = 'front' | 'back' | 'both';

/** Thrown by a request that needs elements of the gap, probably at this side. It has changed nothing, and can run again. */
export class NotRead extends Error {
  constructor(readonly side: Side) {
    super('elements of a collection were not read');
  }
}

/** A key on which commands run, one after the other. */
export interface OpenKey {
  /** Answers are bytes of the server's own, too. */
  run(request: CommandRequest): Buffer;
  /**
   * For a key that stays open while what commands do may be undone. Undefined: the command is not for the type that is open, and has to run on the
   * key as it is written.
   */
  runOnSame(request: CommandRequest): Buffer | undefined;
  /** As `run`. If the answer is very long, others have their turns while it is made, but nobody may use this key. */
  runInSteps(request: CommandRequest): Buffer | Promise<Buffer>;
  /** What takes the place of all that the key held. Undefined: no command has written. */
  written(): Written | undefined;
  /**
   * For a collection whose elements have rows, which stays open: what has become of elements since the last call, by name. Undefined
   * ones are deleted. `null`: it can't be used any more.
   */
  changes(): ReadonlyMap<string, Element | undefined> | null;
  /** For collections: returns what undoes all that commands of one type change from now on. */
  savepoint(): () => void;
  /** For such a collection: these elements are there too, or others have written them. False: it can't be used any more. */
  take(changes: ReadonlyMap<string, Element | undefined>): boolean;
  /**
   * While a list or a stream has a gap, all that looks at elements may throw `NotRead`. Other types only count it: whoever runs a request has to
   * know which elements that needs (`OpenWith.namesIn`).
   */
  lacks(gap: Gap | undefined): void;
  /** Of a hash, a set or a sorted set: its elements as they are in memory. Whoever restores others into an empty one gives it these. */
  packed(): PackedElements | undefined;
  /** Whether a command has run that may look at any of its elements. */
  readonly isUsedWhole: boolean;
  /** The next commands run at another time. */
  goOn(held: KeyHeld): void;
  /** All that is in it, in the order of its type. */
  elements(): readonly Element[];
  /** The same, one by one. Nobody may change it meanwhile. */
  each(): Iterable<Element>;
  /** Writes elements of another collection of the same type as if they were new. */
  copy(elements: readonly Element[]): void;
  /**
   * As `copy`, for a collection of one row that has elements, and none of these names. They are only asked for when somebody looks at it. Their
   * source may not change until then.
   */
  copyLater(elements: Iterable<Element>): void;
  /** What `copyLater` has got, if nobody has looked. From now on it does not have them: the caller writes them. */
  takeLater(): Iterable<Element> | undefined;
  /** The server's own form of it, for commands on several keys that read. */
  readonly collection: unknown;
  /** Undefined: no command has run yet on what is no large collection. */
  readonly type: CollectionType | undefined;
  /**
   * What the memory for elements allows. `full`: nothing is added to a list or a stream. `part`: only the elements that requests name are here, and
   * those that need others are refused.
   */
  room: 'enough' | 'full' | 'part';
  /** When the key expires, ms since 1970; 0: never. */
  readonly expiryMs: number;
  /** Whether nothing is left of it. */
  readonly isMissing: boolean;
  /** Whether it should be opened anew for the next commands. */
  readonly isWorn: boolean;
}

export interface OpenWith {
  (held: KeyHeld): OpenKey;
  /** The only elements at which a request looks, beside how many there are. Undefined: it may look at all. */
  readonly namesIn?: (request: CommandRequest) => readonly string[] | undefined;
  /** Whether a request only reads the elements that it names, and does not count any. */
  readonly onlyLooks?: (request: CommandRequest) => boolean;
  /** Undefined: the request is no scan. */
  readonly scanIn?: (request: CommandRequest) => ScanAsked | undefined;
  /** Whether any few elements do for a request, beside about how many there are. */
  readonly takesSample?: (request: CommandRequest) => boolean;
  /**
   * Whether a request only adds something, whatever is there: it is taken also where nobody can be asked who knows the key. Its answer then counts
   * what this node knows.
   */
  readonly isMerged?: (request: CommandRequest) => boolean;
}
