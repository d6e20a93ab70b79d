/** A key while functions of commands (`key-function.ts`) use it: what it holds by now, and how to undo what they have done. */
import { WRONG_TYPE } from '../../cluster/coordinator/changes/held.js';
import { inParts } from '../../cluster/in-parts.js';
import type { PackedElements } from '../../cluster/packed/packed-elements.js';
import { type Gap, type KeyHeld, NotRead } from '../../cluster/ports/commands.js';
import type { ActorId } from '../../cluster/version/actor.js';
import {
  type CollectionType,
  collectionTypeOf,
  decodeSeen,
  type Element,
  encodeCollection,
} from '../../cluster/version/collection.js';
import type { Written } from '../../cluster/version/encoded.js';
import { keyExpiryMs } from '../../cluster/version/key-expiry.js';
import { COLLECTION, LARGE } from '../../cluster/version/kinds.js';
import type { ReplyBuffer } from '../resp/reply-buffer.js';
import { dumpOpen } from './dumped-key.js';
import { CHANGED, IS_MISSING, TOLD, WAS_MISSING } from './key-facts.js';
import type { KeyFunction } from './key-type.js';
import { type Changes, type KeyType, Writing } from './key-type.js';
import { List } from './list.js';
import { encodeSample } from './sample.js';
import { eachOf, ITEMS_A_STEP, type Work, workNow } from './work.js';

/** What an encoded element takes beside its name and value. */
const ELEMENT_BYTES = 14;

export type Types = ReadonlyMap<KeyType<unknown>['name'], KeyType<unknown>>;

/** The type of the last function, and what it has found. */
interface State {
  readonly held: KeyHeld;
  readonly type: KeyType<unknown> | undefined;
  readonly open: unknown;
  readonly isWorn: boolean;
}

/** A key that functions use, one after the other. */
export class OnceOpen {
  #held: KeyHeld;
  readonly #writing: Writing;
  #type: KeyType<unknown> | undefined;
  #open: unknown;
  #isSpoiled = false;
  /** See `OpenKey.copyLater`. */
  #later: Iterable<Element> | undefined;
  /** What the last function has found and done. */
  #wasMissing = false;
  #hasChanged = false;
  /** Whether functions of several types have used it, so that it should not stay open. */
  isWorn = false;

  /** `type`: that of a large collection, which gets more elements later. */
  constructor(held: KeyHeld, type?: KeyType<unknown>) {
    this.#held = held;
    this.#writing = new Writing(held.dot, held.newest?.kind === LARGE);
    this.#type = type;
    this.#open = type?.open(held, this.#writing);
  }

  /** Returns the text of an error. Then the key is as before. */
  run(called: KeyFunction, args: readonly Buffer[], out: ReplyBuffer): string | undefined {
    const error = this.begin(called, args, out);
    return typeof error === 'object' ? workNow(error) : error;
  }

  /** As `run`, or the work that comes to that. */
  begin(called: KeyFunction, args: readonly Buffer[], out: ReplyBuffer): string | undefined | Work<string | undefined> {
    this.#copyNow();
    const { type } = called;
    const before = this.#state;
    if (type !== this.#type || this.#isEmptied) {
      const held = this.#heldNow();
      const open = type.open(held, this.#writing);
      if (open === undefined) return WRONG_TYPE;
      this.isWorn = this.#type !== undefined;
      this.#held = held;
      this.#type = type;
      this.#open = open;
    }
    const { count, savepoint } = this.#writing;
    const { nowMs, place = 0, scans } = this.#held;
    this.#wasMissing = type.isMissing(this.#open);
    this.#writing.marks = 0;
    const ended = (error: string | undefined): string | undefined => {
      this.#hasChanged = count !== this.#writing.count;
      if (error !== undefined && this.#hasChanged) this.#takeBack(savepoint, before);
      else if (!this.#hasChanged) this.#leaveReplacing(before);
      return error;
    };
    try {
      const error = called.run(this.#open, { args, out, nowMs, place, scans });
      if (typeof error !== 'object') return ended(error);
      return endedLater(error, ended, (thrown) => this.#stopped(thrown, savepoint, before, out));
    } catch (thrown) {
      return this.#stopped(thrown, savepoint, before, out);
    }
  }

  /** A function that has met the gap leaves nothing behind. */
  #stopped(thrown: unknown, savepoint: number, before: State, out: ReplyBuffer): never {
    if (thrown instanceof NotRead) {
      this.#takeBack(savepoint, before);
      // A stream also forgets what it has noted and not written yet.
      this.take(new Map());
      out.clear();
    }
    throw thrown;
  }

  get #state(): State {
    return { held: this.#held, type: this.#type, open: this.#open, isWorn: this.isWorn };
  }

  /** What is there was not replaced after all. Whoever comes next must find it. */
  #leaveReplacing({ held, type, open, isWorn }: State): void {
    if (this.#type?.replaces !== true || type === this.#type) return;
    this.#held = held;
    this.#type = type;
    this.#open = open;
    this.isWorn = isWorn;
  }

  /** Whether functions of a type can be undone here. */
  staysOpenFor(type: KeyType<unknown>): boolean {
    return type.take !== undefined && (this.#type === undefined || this.#type === type);
  }

  /** Of the last function, which has succeeded: see `key-facts.ts`. */
  get facts(): number {
    const missing = (this.#wasMissing ? WAS_MISSING : 0) | (this.isMissing ? IS_MISSING : 0);
    return TOLD | missing | (this.#hasChanged ? CHANGED : 0) | this.#writing.marks;
  }

  /** Undefined also for a large collection, as long as its own rows are written. */
  written(): Written | undefined {
    this.#copyNow();
    if (!this.#writing.isChanged || this.#type === undefined || isLarge(this.#type, this.#held)) return undefined;
    return this.#type.close(this.#open, this.#held, this.#writing);
  }

  changes(): ReadonlyMap<string, Element | undefined> | null {
    this.#copyNow();
    return this.#isSpoiled ? null : this.#writing.changed;
  }

  /** All that is there, in pieces: as a value, or as `dumpOpen` gives it. None if that has more than `bytesMax`. */
  *whole(bytesMax: number, dumpForm: string | undefined): Work<readonly Buffer[]> {
    const { newest } = this.#held;
    const type = this.#type?.name;
    if (newest === undefined) return [];
    if (newest.kind === COLLECTION && this.#type === undefined) return [newest.value];
    if (this.isMissing || type === undefined) return [];
    if (bytesMax < Number.POSITIVE_INFINITY && isLonger(this.each(), bytesMax)) return [];
    if (dumpForm !== undefined) return yield* dumpOpen(type, this, dumpForm, this.#held.nowMs);
    const elements: Element[] = [];
    const clock = new Map<ActorId, number>();
    yield* eachOf(this.each(), (element) => {
      elements.push(element);
      clock.set(element.dot.actor, element.dot.counter);
    });
    return [encodeCollection({ type, clock, elements })];
  }

  /** How many elements a collection has. */
  get size(): number {
    return this.#type?.size?.(this.#open) ?? 0;
  }

  /** See `sample.ts`. Empty: the key holds no large collection. */
  moment(): Buffer {
    return Buffer.from(this.#held.newest?.kind === LARGE ? `:${this.#held.dot().counter}\r\n` : '');
  }

  /** As `moment`. */
  sample(): Buffer {
    const { newest, elements = [], others = 0 } = this.#held;
    const type = this.#type;
    if (newest?.kind !== LARGE || type?.name === undefined || this.isMissing) return Buffer.alloc(0);
    const count = Math.max(this.size, others === 0 ? 0 : elements.length + others);
    return encodeSample(type.name, count, this.each());
  }

  savepoint(): () => void {
    this.#copyNow();
    const { savepoint } = this.#writing;
    const before = this.#state;
    return () => {
      this.#later = undefined;
      this.#takeBack(savepoint, before);
    };
  }

  take(changes: Changes): boolean {
    if (this.#type?.take === undefined) return false;
    this.#type.take(this.#open, changes);
    return true;
  }

  lacks(gap: Gap | undefined): void {
    this.#type?.lacks?.(this.#open, gap);
  }

  packed(): PackedElements | undefined {
    return this.#type?.packed?.(this.#open);
  }

  #takeBack(savepoint: number, state: State): void {
    this.#leaveReplacing(state);
    const before = this.#writing.takeBack(savepoint);
    if (before.size > 0 && !this.take(before)) this.#isSpoiled = true;
    if (this.#type === state.type) this.#held = state.held;
  }

  elements(): readonly Element[] {
    this.#copyNow();
    return this.#type?.elements(this.#open) ?? [];
  }

  each(): Iterable<Element> {
    this.#copyNow();
    return this.#type?.each?.(this.#open) ?? this.elements();
  }

  /** For a collection. */
  copy(types: Types, elements: readonly Element[]): void {
    const { newest } = this.#held;
    if (this.#type === undefined && newest !== undefined) {
      this.#type = types.get(collectionTypeOf(newest.value));
      this.#open = this.#type?.open(this.#held, this.#writing);
    }
    this.#copyNow();
    if (elements.length > 0) this.#type?.copy?.(this.#open, elements);
  }

  copyLater(types: Types, elements: Iterable<Element>): void {
    this.copy(types, []);
    this.#later = this.#open instanceof List ? this.#open.placedBehind(elements) : elements;
  }

  takeLater(): Iterable<Element> | undefined {
    const later = this.#later;
    this.#later = undefined;
    return later;
  }

  /** Somebody looks at the collection, so it needs all its elements. */
  #copyNow(): void {
    if (this.#later === undefined) return;
    for (const some of inParts(this.takeLater() ?? [], ITEMS_A_STEP)) this.#type?.copy?.(this.#open, some);
  }

  get type(): CollectionType | undefined {
    return this.#type?.name;
  }

  get collection(): unknown {
    this.#copyNow();
    return this.#open;
  }

  get expiryMs(): number {
    const { newest } = this.#held;
    return newest === undefined ? 0 : keyExpiryMs(newest);
  }

  get isMissing(): boolean {
    return this.#type?.isMissing(this.#open) ?? false;
  }

  /** What is open stays so. */
  goOn(held: KeyHeld): void {
    this.#held = held;
    this.#writing.renew(held.dot);
  }

  /** Whether nothing is left of what was there. Then the key begins anew, without its expiry, and can be of any type. */
  get #isEmptied(): boolean {
    const type = this.#type;
    return this.#held.newest !== undefined && type?.replaces !== true && type?.isMissing(this.#open) === true;
  }

  /** What a function of another type finds. */
  #heldNow(): KeyHeld {
    const type = this.#type;
    const open = this.#open;
    const { newest } = this.#held;
    if (newest?.kind === LARGE && this.#isEmptied) return { ...this.#held, newest: undefined, elements: [] };
    if (type === undefined) return this.#held;
    if (isLarge(type, this.#held)) {
      // Only a function of the same type looks at them.
      const elements = (): readonly Element[] => type.elements(open);
      return {
        ...this.#held,
        get elements() {
          return elements();
        },
      };
    }
    const written = this.written();
    if (written === undefined) return this.#held;
    if (written.tombstone) {
      return { ...this.#held, newest: undefined, seen: decodeSeen(Buffer.from(written.value)) };
    }
    const value = Buffer.from(written.value);
    return { ...this.#held, newest: { ...newest, ...written, value, dot: this.#writing.dot } };
  }
}

function* endedLater<T>(work: Work<T>, ended: (result: T) => T, stopped: (thrown: unknown) => never): Work<T> {
  try {
    return ended(yield* work);
  } catch (thrown) {
    return stopped(thrown);
  }
}

function isLonger(elements: Iterable<Element>, bytesMax: number): boolean {
  let bytes = 0;
  for (const { name, value } of elements) {
    bytes += ELEMENT_BYTES + name.length + value.length;
    if (bytes > bytesMax) return true;
  }
  return false;
}

function isLarge({ replaces = false }: KeyType<unknown>, { newest }: KeyHeld): boolean {
  return newest?.kind === LARGE && !replaces;
}
