/** The value types that command functions operate on. */

import { closeCollection, closeString } from '../../cluster/collections/closing.js';
import type { DataType, Gap, KeyState, ScanStep } from '../../cluster/collections/data-type.js';
import type { Work } from '../../cluster/collections/key-command.js';
import type { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import type { MayTake } from '../../cluster/collections/pop-turn.js';
import type { ElementChanges, RollbackLog } from '../../cluster/collections/rollback-log.js';
import type { Random } from '../../cluster/ports/random.js';
import { type CollectionType, collectionTypeOf, type Element } from '../../cluster/versioning/collection.js';
import { ElementList, type Elements } from '../../cluster/versioning/element-list.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import { decodeHeader } from '../../cluster/versioning/large-collection.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import type { NeededElements } from './needed-elements.js';

/** The arguments and context of a command invocation. */
export interface KeyCall {
  /** The client's arguments: `args[0]` is the command name and `args[1]` the key. */
  readonly args: readonly Buffer[];
  /** Receives the reply. */
  readonly out: ReplyBuffer;
  readonly nowMs: number;
  readonly random: Random;
  /** This node's position in the key's preference list. */
  readonly position: number;
  readonly valueBytesMax: number;
  readonly scans?: ReadonlyMap<number, ScanStep> | undefined;
  /** Set for the attempt of a blocking command. */
  readonly mayTake?: MayTake | undefined;
}

/** The error of a pop that `mayTake` has refused. Its command is retried, so no client sees it. */
export const NOT_NEXT = 'NOTNEXT';

/** A command's implementation and the data type it operates on. */
export interface KeyFunction<T = unknown> {
  readonly type: DataType<T>;
  /**
   * Writes one reply to `call.out`, or returns an error message. On error, changes are rolled back if the type
   * implements `DataType.applyChanges`; with other types, the command must fail before changing anything. A
   * long-running command returns `Work`, which yields so that other requests can run.
   */
  run(held: T, call: KeyCall): string | undefined | Work<string | undefined>;
  /** The error for a key of another type, if it is not the usual one, or a function that writes a reply instead. */
  readonly wrongType?: string | ((args: readonly Buffer[], out: ReplyBuffer) => void) | undefined;
  /** What the command accesses of a large collection. The default is any element. */
  readonly needs?: NeededElements | undefined;
  /** Whether the command only adds elements without reading any, so that it merges with any state on other nodes. */
  readonly onlyAdds?: ((args: readonly Buffer[]) => boolean) | undefined;
  /** Whether the command needs a write quorum even if it changes nothing. */
  readonly isWrite?: boolean | undefined;
}

/** A collection loaded into memory for commands to run on. An empty collection is a missing key. */
export interface LoadedCollection {
  readonly size: number;
  /** See `DataType.bytes`. */
  readonly bytes: number;
  /** See `DataType.fixedBytes`. */
  readonly fixedBytes?: number;
  /** See `DataType.isWorthCaching`. */
  readonly isWorthCaching?: boolean;
  /** Returns all elements in the type's natural order. */
  elements(): Elements;
  /** Iterates in the same order as `elements`. */
  each(): Iterable<Element>;
  /** Adds the elements of another key as new writes. */
  copy(elements: readonly Element[]): void;
  /** See `DataType.applyChanges`. */
  applyChanges(changes: ElementChanges, areNew?: boolean): void;
  /** See `DataType.findings`. */
  findings?(): (next: never) => void;
  /** See `DataType.setGap`. */
  setGap?(gap: Gap | undefined): void;
  /** See `DataType.packed`. */
  packed?(): PackedElements;
  /** See `DataType.named`. */
  namedForAppend?(elements: Iterable<Element>): Iterable<Element>;
}

const EDITED_AS_BYTES: readonly CollectionType[] = ['hash', 'set', 'zset', 'list'];

/** Defines a collection type. `make` receives the elements in order. */
export function collectionType<T extends LoadedCollection>(
  name: CollectionType,
  make: (elements: ElementList, log: RollbackLog) => T,
  canDecode?: DataType['canDecode'],
): DataType<T> {
  return {
    name,
    canDecode,
    isCostlyToOpen: !EDITED_AS_BYTES.includes(name),
    open(held, log) {
      const { newest } = held;
      if (newest === undefined) return make(ElementList.of([]), log);
      if (newest.kind === LARGE)
        return decodeHeader(newest.value).type === name ? make(ElementList.of([]), log) : undefined;
      if (newest.kind !== COLLECTION || collectionTypeOf(newest.value) !== name) return undefined;
      return make(liveElements(newest.value, held, log), log);
    },
    isMissing: ({ size }) => size === 0,
    size: ({ size }) => size,
    bytes: ({ bytes }) => bytes,
    fixedBytes: ({ fixedBytes = 0 }) => fixedBytes,
    isWorthCaching: ({ isWorthCaching = true }) => isWorthCaching,
    each: (open) => open.each(),
    copy: (open, elements) => open.copy(elements),
    named: (open, elements) => open.namedForAppend?.(elements),
    applyChanges: (open, changes, areNew) => open.applyChanges(changes, areNew),
    findings: (open) => open.findings?.() as ((next: unknown) => void) | undefined,
    setGap: (open, gap) => open.setGap?.(gap),
    packed: (open) => open.packed?.(),
    close: (open, held, log) => closeCollection(name, open.elements(), held, log),
  };
}

/** Filters out expired elements, and flushed elements that survived on a node that missed the flush. */
function liveElements(stored: Buffer, { nowMs, flushedUpTo }: KeyState, log: RollbackLog): ElementList {
  let lapsed: Element[] | undefined;
  return ElementList.open(stored, flushedUpTo, (element) => {
    const { expiryMs, dot } = element;
    const isLive = (expiryMs === 0 || expiryMs > nowMs) && dot.counter > flushedUpTo;
    if (isLive) log.hasExpiries ||= expiryMs !== 0;
    else {
      log.lapsed = lapsed ??= [];
      lapsed.push(element);
    }
    return isLive;
  });
}

/** A string value, for read-modify-write commands. */
export class Text {
  readonly #log: RollbackLog;
  #value: Buffer | undefined;

  constructor({ newest }: KeyState, log: RollbackLog) {
    this.#value = newest?.value;
    this.#log = log;
  }

  /** Undefined if the key is missing. */
  get value(): Buffer | undefined {
    return this.#value;
  }

  set(value: Buffer): void {
    this.#value = value;
    this.#log.element('', value);
  }
}

export const STRING: DataType<Text> = {
  open: (held, log) => (held.newest?.kind === undefined ? new Text(held, log) : undefined),
  isMissing: ({ value }) => value === undefined,
  close: ({ value = Buffer.alloc(0) }, held, log) => closeString(value, held, log),
};
