/** Which large collections are open at this node, and which of them are closed when memory is short. */
import { ChangedRows } from '../../census/changed-rows.js';
import type { Summary } from '../../census/tally.js';
import type { KeyHeld, OpenKey } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Element } from '../../version/collection.js';
import { newestKind } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import type { Dot, VersionVector } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import type { RowsToRead } from './collection-rows.js';
import type { ElementExpiries } from './element-expiries.js';
import type { ElementRuns } from './element-runs.js';
import { CHEAP_ELEMENTS_MAX, FULL_SHARE, OPEN_ELEMENT_BYTES, OPEN_IDLE_MS, OPEN_SHARE_MAX } from './limits.js';
import { Opening } from './opening.js';

/** What a turn has found of the key's own row. */
export interface HeadHeld extends KeyHeld {
  /** All that it has seen of that row. What others write there meanwhile stays. */
  readonly clock: VersionVector;
}

export interface OpenCollection {
  readonly address: Address;
  readonly key: OpenKey;
  /** The value of the key's own row, which says what is hidden. */
  readonly head: Buffer;
  /** What the own replica has while nobody else has written. */
  summary: Summary;
  /** What was written to the key's own row last. */
  headAtMs: number;
  readonly expiries: ElementExpiries;
  /** Of a list or a stream. */
  readonly runs: ElementRuns | undefined;
  /** What has read its rows. Undefined: it has only the elements that commands name. */
  readonly opening: Opening | undefined;
  /** When `tidy` first saw that nobody used it. Undefined: somebody has since. */
  idleSinceMs: number | undefined;
  /** How many elements count as open. */
  count: number;
  /** The names of the rows that others have written since. */
  readonly changed: ChangedRows;
  /** Whether it was opened ahead of commands (`kept-open.ts`). */
  isAhead?: true;
  /** Of a list or a stream: the rows that the last transaction has made of its elements, with their dots. They may not have been written. */
  made?: RowsMade | undefined;
  /** What the last turn has found. */
  found?: Found;
}

/** By the name of the row. */
export type RowsMade = ReadonlyMap<string, Dot>;

/** The key's own row, and what it says. */
export interface Found {
  readonly object: ObjectBytes;
  readonly held: HeadHeld;
}

/** What has become of elements, by name. Undefined: deleted. */
export type Changes = ReadonlyMap<string, Element | undefined>;

export const NO_HEAD = Buffer.alloc(0);
export const UNLIKE_ANY: Summary = { count: -1, sum: 0 };

/** What a collection has before its first use. */
export function unused(
  address: Address,
  summary: Summary,
): Omit<OpenCollection, 'head' | 'key' | 'runs' | 'expiries' | 'opening'> {
  return { address, summary, headAtMs: 0, idleSinceMs: undefined, count: 0, changed: new ChangedRows() };
}

/** A collection of which nothing is read yet. Undefined: this node runs no commands. */
export function emptyCollection(
  node: Coordination,
  address: Address,
  held: KeyHeld,
  own: Summary,
  rows: RowsToRead,
): (OpenCollection & { readonly opening: Opening }) | undefined {
  const key = node.openWith?.({ ...held, elements: [] });
  if (key === undefined) return undefined;
  const head = held.newest?.value ?? NO_HEAD;
  const opening = new Opening(node, address, rows, held, head, key);
  return { key, runs: opening.runs, expiries: opening.expiries, opening, head, ...unused(address, own) };
}

export class OpenCollections {
  readonly #node: Coordination;
  /** By the name of the address. Those that were used last come last. */
  readonly #open = new Map<string, OpenCollection>();
  #elements = 0;
  #mostElements = 0;
  readonly #counted: (open: OpenCollection) => void;

  /** `counted` hears of each that was added or has changed. */
  constructor(node: Coordination, counted: (open: OpenCollection) => void) {
    this.#node = node;
    this.#counted = counted;
  }

  /** How many elements are open. */
  get elements(): number {
    return this.#elements;
  }

  /** About the most memory that they have taken since the last call. One that a transaction has is not open for that moment. */
  takeMostBytes(): number {
    const most = this.#mostElements;
    this.#mostElements = this.#elements;
    return most * OPEN_ELEMENT_BYTES;
  }

  get({ name }: Address): OpenCollection | undefined {
    return this.#open.get(name);
  }

  has({ name }: Address): boolean {
    return this.#open.has(name);
  }

  add(open: OpenCollection): void {
    this.remove(open.address);
    this.#open.set(open.address.name, open);
    open.count = 0;
    this.count(open);
  }

  /** It may have been closed while somebody waited to use it. */
  used(open: OpenCollection): void {
    open.idleSinceMs = undefined;
    this.add(open);
  }

  remove({ name }: Address): void {
    const open = this.#open.get(name);
    if (open === undefined) return;
    this.#elements -= open.count;
    this.#open.delete(name);
  }

  /** Closes collections that were not used for longest until so many more elements can be open. */
  makeRoom(count: number): void {
    const { openElementsMax, replica, world } = this.#node;
    const idleMax = (replica.memoryBytesMax * OPEN_SHARE_MAX) / OPEN_ELEMENT_BYTES;
    const nowMs = world.clock.nowMs();
    for (const [name, old] of this.#open) {
      const isIdle = nowMs - (old.idleSinceMs ?? nowMs) > OPEN_IDLE_MS;
      // To close a long one that is in use would only have it read again.
      const mayGo = isIdle || old.count < CHEAP_ELEMENTS_MAX;
      if (this.#elements + count <= Math.min(idleMax, openElementsMax)) break;
      if (!mayGo && this.#elements + count <= openElementsMax) continue;
      this.#open.delete(name);
      this.#elements -= old.count;
    }
  }

  /** Gives back the memory of collections that are no more, or that nobody uses. To be called now and then. */
  tidy(): void {
    const { replica, world } = this.#node;
    for (const open of this.#open.values()) {
      const { address } = open;
      const head = replica.peek(address);
      const isGone = head === null || (head !== undefined && newestKind(head) !== LARGE);
      if (isGone || replica.elements.knownSummary(address)?.count === 0) this.remove(address);
      open.idleSinceMs ??= world.clock.nowMs();
    }
    this.makeRoom(0);
  }

  /** Takes note of how many elements it has now. */
  count(open: OpenCollection): void {
    const { address, runs, summary } = open;
    const count =
      runs?.size ?? (summary === UNLIKE_ANY ? this.#node.replica.elements.knownSummary(address) : summary)?.count ?? 0;
    this.#elements += count - open.count;
    this.#mostElements = Math.max(this.#mostElements, this.#elements);
    open.count = count;
    this.limit(open);
    this.#counted(open);
  }

  /** Tells its key whether it may grow. */
  limit({ key, opening, runs, summary }: OpenCollection): void {
    const all = runs === undefined ? summary.count : runs.size + (opening?.unreadCount ?? 0);
    key.room = all > this.#node.openElementsMax * FULL_SHARE ? 'full' : 'enough';
  }
}
