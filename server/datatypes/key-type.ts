/** What a key can hold, as the functions of commands see it. */

import type { DataType, Gap, KeyHeld, ScanStep } from '../../cluster/collections/data-type.js';
import { clockAfter } from '../../cluster/collections/data-type.js';
import type { ElementChanges, ElementLog } from '../../cluster/collections/element-log.js';
import type { ScanAsked, Work } from '../../cluster/collections/key-command.js';
import type { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import {
  type CollectionType,
  collectionTypeOf,
  decodeCollection,
  type Element,
  encodeSeen,
} from '../../cluster/versioning/collection.js';
import { timedCollection } from '../../cluster/versioning/collection-expiry.js';
import { keyExpiryMs } from '../../cluster/versioning/key-expiry.js';
import { COLLECTION, LARGE } from '../../cluster/versioning/kinds.js';
import { decodeHead } from '../../cluster/versioning/large-collection.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';

/** What a function gets besides the key. */
export interface KeyCall {
  /** As the client has sent them: `args[0]` is the command's name, and `args[1]` the key. */
  readonly args: readonly Buffer[];
  /** Takes the reply. */
  readonly out: ReplyBuffer;
  readonly nowMs: number;
  /** See `KeyContext.place`. */
  readonly place: number;
  readonly scans?: ReadonlyMap<number, ScanStep> | undefined;
}

/** A type, and what a command does with a key of it. */
export interface KeyFunction<T = unknown> {
  readonly type: DataType<T>;
  /**
   * Writes one reply to `asked.out`, or returns the text of an error. What it has changed before is undone then, if the type has `take`: others
   * must not have changed anything. Where it may take long, it is work that comes to that: others have their turn between, if they can.
   */
  run(held: T, asked: KeyCall): string | undefined | Work<string | undefined>;
  /** Only of a scan. `args`: as `KeyCall` has them. */
  readonly scanIn?: ((args: readonly Buffer[]) => ScanAsked) | undefined;
}

/** A collection while a function runs on it. Without elements it is a missing key. */
export interface Open {
  readonly size: number;
  /** In the order of the type. */
  elements(): readonly Element[];
  /** The same, one by one. */
  each(): Iterable<Element>;
  /** Writes elements of another key as if they were new. */
  copy(elements: readonly Element[]): void;
  /** Makes elements what they are elsewhere, or were before. */
  take(changes: ElementChanges): void;
  /** See `DataType.lacks`. */
  lacks?(gap: Gap | undefined): void;
  /** See `DataType.packed`. */
  packed?(): PackedElements;
  /** See `DataType.named`. */
  placedBehind?(elements: Iterable<Element>): Iterable<Element>;
}

/** `make` gets the elements in their order. */
export function collectionType<T extends Open>(
  name: CollectionType,
  make: (elements: readonly Element[], log: ElementLog) => T,
): DataType<T> {
  return {
    name,
    open(held, log) {
      const { newest } = held;
      if (newest === undefined) return make([], log);
      if (newest.kind === LARGE) return decodeHead(newest.value).type === name ? make([], log) : undefined;
      if (newest.kind !== COLLECTION || collectionTypeOf(newest.value) !== name) return undefined;
      return make(living(decodeCollection(newest.value).elements, held), log);
    },
    isMissing: ({ size }) => size === 0,
    size: ({ size }) => size,
    each: (open) => open.each(),
    copy: (open, elements) => open.copy(elements),
    named: (open, elements) => open.placedBehind?.(elements),
    take: (open, changes) => open.take(changes),
    lacks: (open, gap) => open.lacks?.(gap),
    packed: (open) => open.packed?.(),
    close(open, held, dot) {
      const clock = clockAfter(held, dot);
      const elements = open.elements();
      if (elements.length === 0) return { tombstone: true, expiryMs: 0, value: encodeSeen(clock) };
      const expiryMs = held.newest === undefined ? 0 : keyExpiryMs(held.newest);
      const timed = timedCollection({ type: name, clock, elements }, expiryMs);
      return { tombstone: false, kind: COLLECTION, expiryMs: timed.expiryMs, value: timed.value };
    },
  };
}

/** Without elements that have expired by themselves, or that a node has carried over a flush of which it did not know. */
function living(elements: readonly Element[], { nowMs, flushedUpTo }: KeyHeld): readonly Element[] {
  const lives = ({ expiryMs, dot }: Element): boolean =>
    (expiryMs === 0 || expiryMs > nowMs) && dot.counter > flushedUpTo;
  return elements.every(lives) ? elements : elements.filter(lives);
}

/** A string, for functions that compute a new one. */
export class Text {
  readonly #writing: ElementLog;
  #value: Buffer | undefined;
  /** Strings that were written without knowing of this one. `set` takes their place too. */
  readonly beside: readonly Buffer[];

  constructor({ newest, beside }: KeyHeld, writing: ElementLog) {
    this.#value = newest?.value;
    this.beside = beside.filter(({ kind }) => kind === undefined).map(({ value }) => value);
    this.#writing = writing;
  }

  /** Undefined: the key is missing. */
  get value(): Buffer | undefined {
    return this.#value;
  }

  set(value: Buffer): void {
    this.#value = value;
    this.#writing.element('', value);
  }
}

export const STRING: DataType<Text> = {
  open: (held, writing) => (held.newest?.kind === undefined ? new Text(held, writing) : undefined),
  isMissing: ({ value }) => value === undefined,
  close: ({ value = Buffer.alloc(0) }, { newest }) => ({ tombstone: false, expiryMs: newest?.expiryMs ?? 0, value }),
};
