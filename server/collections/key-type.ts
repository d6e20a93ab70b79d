/** What a key can hold, as the functions of commands see it. */
import type { PackedElements } from '../../cluster/packed/packed-elements.js';
import type { Gap, KeyHeld, ScanAsked } from '../../cluster/ports/commands.js';
import {
  type CollectionType,
  collectionClock,
  decodeCollection,
  type Element,
  encodeSeen,
} from '../../cluster/version/collection.js';
import { timedCollection } from '../../cluster/version/collection-expiry.js';
import type { Written } from '../../cluster/version/encoded.js';
import { keyExpiryMs } from '../../cluster/version/key-expiry.js';
import { COLLECTION, LARGE } from '../../cluster/version/kinds.js';
import { decodeHead } from '../../cluster/version/large-collection.js';
import type { Dot, VersionVector } from '../../cluster/version/object.js';
import type { Sums } from '../../cluster/version/sums.js';
import type { ReplyBuffer } from '../resp/reply-buffer.js';
import { RequestMemory } from '../resp/request-bytes.js';
import { REMOVED } from './key-facts.js';
import type { Work } from './work.js';

/** Of the elements of collections that stay open. */
const VALUES = new RequestMemory(8 * 1024);

/** What has become of elements, by name. Undefined: deleted. */
export type Changes = ReadonlyMap<string, Element | undefined>;

/** What functions write. They get a dot with their first write. */
export class Writing {
  #mint: () => Dot;
  readonly #isKept: boolean;
  #dot: Dot | undefined;
  /** For each write, the element's name and what puts `changed` and the collection back. */
  #undo: {
    readonly name: string;
    readonly before: Element | undefined;
    readonly change: Element | undefined | null;
  }[] = [];
  /** What has become of the elements that were written, by name. Undefined: deleted. */
  changed = new Map<string, Element | undefined>();
  /** How many writes there were. */
  count = 0;
  /** What a function has done beside what its name says: flags of `key-facts.ts`. */
  marks = 0;

  /** `isKept`: elements stay in memory for long. They do not keep the requests there that had their values. */
  constructor(mint: () => Dot, isKept = false) {
    this.#mint = mint;
    this.#isKept = isKept;
  }

  /** From now on other functions write. */
  renew(mint: () => Dot): void {
    this.#mint = mint;
    this.#dot = undefined;
    this.changed = new Map();
    this.#undo = [];
    this.count = 0;
  }

  /** An element as it is written now. `before`: what has had its name so far. */
  element(name: string, given: Buffer, expiryMs = 0, sums?: Sums, before?: Element): Element {
    const value = this.#isKept && given.length > 0 ? VALUES.keep(given) : given;
    const { dot } = this;
    const element: Element = sums === undefined ? { name, value, dot, expiryMs } : { name, value, dot, expiryMs, sums };
    this.#note(name, before, element);
    return element;
  }

  /** All elements are written now, and `changed` does not have them. Returns their dot. */
  replaced(): Dot {
    this.count++;
    return this.dot;
  }

  /** An element is no more. */
  deleted(element: Element): void {
    this.#dot ??= this.#mint();
    this.marks |= REMOVED;
    this.#note(element.name, element, undefined);
  }

  /** Where `takeBack` can go back to. */
  get savepoint(): number {
    return this.#undo.length;
  }

  /** Forgets all writes since a savepoint. Returns what the elements were then. */
  takeBack(savepoint: number): Changes {
    const before = new Map<string, Element | undefined>();
    for (const undone of this.#undo.splice(savepoint).reverse()) {
      const { name, change } = undone;
      before.set(name, undone.before);
      if (change === null) this.changed.delete(name);
      else this.changed.set(name, change);
    }
    if (this.#undo.length === 0) this.#dot = undefined;
    return before;
  }

  #note(name: string, before: Element | undefined, change: Element | undefined): void {
    const { changed } = this;
    this.#undo.push({ name, before, change: changed.has(name) ? changed.get(name) : null });
    changed.set(name, change);
    this.count++;
  }

  get isChanged(): boolean {
    return this.#dot !== undefined;
  }

  get dot(): Dot {
    this.#dot ??= this.#mint();
    return this.#dot;
  }
}

export interface KeyType<T> {
  /** Of a collection whose elements can have rows of their own. */
  readonly name?: CollectionType;
  /** Undefined: the key holds something of another type. */
  open(held: KeyHeld, writing: Writing): T | undefined;
  /** Whether it takes the place of whatever is there, also of a large collection. */
  readonly replaces?: boolean;
  isMissing(open: T): boolean;
  /** How many elements a collection has. */
  size?(open: T): number;
  elements(open: T): readonly Element[];
  /** The same, one by one. */
  each?(open: T): Iterable<Element>;
  /** Writes elements of another key as if they were new. */
  copy?(open: T, elements: readonly Element[]): void;
  /** Makes elements what they are elsewhere, or were before. Not for a type that replaces others. */
  take?(open: T, changes: Changes): void;
  /** See `OpenKey.lacks`. */
  lacks?(open: T, gap: Gap | undefined): void;
  /** See `OpenKey.packed`. */
  packed?(open: T): PackedElements | undefined;
  /** What is written, once something has changed. */
  close(open: T, held: KeyHeld, writing: Writing): Written;
}

/** What a function gets besides the key. */
export interface KeyCall {
  /** As the client has sent them: `args[0]` is the command's name, and `args[1]` the key. */
  readonly args: readonly Buffer[];
  /** Takes the reply. */
  readonly out: ReplyBuffer;
  readonly nowMs: number;
  /** See `KeyHeld.place`. */
  readonly place: number;
  readonly scans?: KeyHeld['scans'];
}

/** A type, and what a command does with a key of it. */
export interface KeyFunction<T = unknown> {
  readonly type: KeyType<T>;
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
  take(changes: Changes): void;
  /** See `OpenKey.lacks`. */
  lacks?(gap: Gap | undefined): void;
  /** See `OpenKey.packed`. */
  packed?(): PackedElements;
}

/** `make` gets the elements in their order. `others`: see `KeyHeld`. */
export function collectionType<T extends Open>(
  name: CollectionType,
  make: (elements: readonly Element[], writing: Writing, others: number) => T,
): KeyType<T> {
  return {
    name,
    open(held, writing) {
      const { newest } = held;
      if (newest === undefined) return make([], writing, 0);
      if (newest.kind === LARGE) {
        // A million elements are only put together for whoever uses them.
        if (decodeHead(newest.value).type !== name) return undefined;
        return make(living(held.elements ?? [], held), writing, held.others ?? 0);
      }
      if (newest.kind !== COLLECTION) return undefined;
      const { type, elements } = decodeCollection(newest.value);
      return type === name ? make(living(elements, held), writing, 0) : undefined;
    },
    isMissing: ({ size }) => size === 0,
    size: ({ size }) => size,
    elements: (open) => open.elements(),
    each: (open) => open.each(),
    copy: (open, elements) => open.copy(elements),
    take: (open, changes) => open.take(changes),
    lacks: (open, gap) => open.lacks?.(gap),
    packed: (open) => open.packed?.(),
    close(open, { newest, seen }, { dot }) {
      const before = newest?.kind === COLLECTION ? collectionClock(newest.value) : seen;
      const clock: VersionVector = new Map(before).set(dot.actor, dot.counter);
      const elements = open.elements();
      if (elements.length === 0) return { tombstone: true, expiryMs: 0, value: encodeSeen(clock) };
      const expiryMs = newest === undefined ? 0 : keyExpiryMs(newest);
      return { tombstone: false, kind: COLLECTION, ...timedCollection({ type: name, clock, elements }, expiryMs) };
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
  readonly #writing: Writing;
  #value: Buffer | undefined;
  /** Strings that were written without knowing of this one. `set` takes their place too. */
  readonly beside: readonly Buffer[];

  constructor({ newest, beside = [] }: KeyHeld, writing: Writing) {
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

export const STRING: KeyType<Text> = {
  open: (held, writing) => (held.newest?.kind === undefined ? new Text(held, writing) : undefined),
  isMissing: ({ value }) => value === undefined,
  elements: () => [],
  close: ({ value = Buffer.alloc(0) }, { newest }) => ({ tombstone: false, expiryMs: newest?.expiryMs ?? 0, value }),
};
