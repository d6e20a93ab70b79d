/**
 * List elements or stream entries that are added together share one row, called a *run*, so that replicas store fewer
 * rows. Changing an element rewrites its run, so runs are kept short. A run is named after its original first element.
 *
 * A run is encoded as a small collection (`cluster/versioning/collection.ts`). Versions from both sides of a network
 * partition therefore merge like small collections, and removed elements stay removed.
 */

import { allocBytes, textOf } from '../bytes/short-bytes.js';
import { STREAM_ENTRY } from '../types/stream.js';
import { rowOf } from '../types/table.js';
import type { ActorId } from '../versioning/actor.js';
import type { Written } from '../versioning/codec.js';
import {
  type CollectionType,
  decodeCollection,
  type Element,
  encodeCollection,
  encodeSeen,
  LIST_POSITION_BYTES,
} from '../versioning/collection.js';
import { COLLECTION } from '../versioning/kinds.js';
import type { VersionVector } from '../versioning/object.js';
import { observeDot } from '../versioning/object.js';
import { RUN_BYTES_MAX, RUN_ELEMENT_BYTES, RUN_MS_MAX, UNPACKED_RUNS_MAX } from './limits.js';
import { UNPACKED_MAX } from './packed/packed-elements.js';
import { PackedMap, type Packing } from './packed/packed-map.js';

/** The decoded contents of a row. */
export interface RowRead {
  readonly elements: readonly Element[];
  /** The run's clock. Undefined for a single-element row. */
  readonly clock?: VersionVector;
}

interface Run {
  /** Few enough for a linear search. */
  elements: readonly Element[];
  readonly clock: Map<ActorId, number>;
  /** The cached encoding, if this node wrote the run. */
  bytes?: Buffer | undefined;
}

/** Placeholder row name for an element that has a row to itself. */
const OWN_ROW = '';
const EMPTY = Buffer.alloc(0);
const SHARED_MAX = 255;
const TIME_BYTES = 8;

/**
 * A row's name resembles its elements' names, so it is stored as the length of the common prefix plus the remaining
 * bytes.
 */
const ROW_NAMES: Packing<string> = {
  unpackedMax: UNPACKED_MAX,
  unpackedBytes: 64,
  pack(row, name) {
    if (row === OWN_ROW) return EMPTY;
    let shared = 0;
    while (shared < SHARED_MAX && shared < row.length && row.charCodeAt(shared) === name.charCodeAt(shared)) shared++;
    const bytes = allocBytes(1 + row.length - shared);
    bytes[0] = shared;
    for (let at = shared; at < row.length; at++) bytes[1 + at - shared] = row.charCodeAt(at);
    return bytes;
  },
  unpack: (bytes, name) => (bytes.length === 0 ? OWN_ROW : name.slice(0, bytes[0]) + textOf(bytes, 1)),
};

const RUNS: Packing<Run> = {
  unpackedMax: UNPACKED_RUNS_MAX,
  keepsRecent: true,
  unpackedBytes: 2 * RUN_BYTES_MAX,
  // The element encoding is the same for all types, so 'list' also works for streams.
  pack: ({ elements, clock, bytes }) => bytes ?? encodeCollection({ type: 'list', clock, elements }),
  unpack(bytes) {
    const { elements, clock } = decodeCollection(bytes);
    return { elements, clock: new Map(clock), bytes };
  },
};

/** Tracks which elements of a loaded collection share a row. */
export class ElementRuns {
  readonly type: CollectionType;
  /** Maps element names to row names. */
  readonly #rows = new PackedMap(ROW_NAMES);
  /** Maps row names to runs. */
  readonly #runs = new PackedMap(RUNS);

  private constructor(type: CollectionType) {
    this.type = type;
  }

  /** Returns undefined for types whose elements never share rows. */
  static of(type: CollectionType): ElementRuns | undefined {
    return rowOf(type).layout === 'runs' ? new ElementRuns(type) : undefined;
  }

  /** The number of elements. */
  get size(): number {
    return this.#rows.size;
  }

  get bytes(): number {
    return this.#rows.bytes + this.#runs.bytes;
  }

  /** Registers a loaded row. */
  add(row: string, { elements, clock }: RowRead): void {
    if (clock === undefined) for (const { name } of elements) this.#rows.set(name, OWN_ROW);
    else this.#begin(row, elements, clock);
  }

  /** Applies a row that was changed by another writer. Returns the resulting element changes. */
  applyRow(row: string, read: RowRead): Map<string, Element | undefined> {
    const names =
      this.#runs.get(row)?.elements.map(({ name }) => name) ?? (this.#rows.get(row) === OWN_ROW ? [row] : []);
    const changes = new Map<string, Element | undefined>(names.map((name) => [name, undefined]));
    for (const name of changes.keys()) this.#rows.delete(name);
    this.#runs.delete(row);
    this.add(row, read);
    for (const element of read.elements) changes.set(element.name, element);
    return changes;
  }

  /**
   * Calls `writeSingle` or `writeRun` for each row that the changes affect. These rows are then assumed to be written.
   */
  writeChanges(
    changes: ReadonlyMap<string, Element | undefined>,
    writeSingle: (element: Element | undefined, row: string) => void,
    writeRun: (row: string, written: Written) => void,
  ): void {
    const runs = new Map<string, Run>();
    const added: Element[] = [];
    for (const [name, element] of changes) {
      const row = this.#rows.get(name);
      if (row === undefined) {
        // An element added and removed since the last commit never had a row.
        if (element !== undefined) added.push(element);
        continue;
      }
      if (element === undefined) this.#rows.delete(name);
      if (row === OWN_ROW) writeSingle(element, name);
      else if (!runs.has(row)) runs.set(row, this.#runs.get(row) ?? { elements: [], clock: new Map() });
    }
    for (const [row, run] of runs) writeRun(row, this.#update(row, run, changes));
    for (const group of groupIntoRuns(this.type, added)) {
      const row = group[0].name;
      if (group.length === 1) {
        this.#rows.set(row, OWN_ROW);
        writeSingle(group[0], row);
      } else writeRun(row, this.#encoded(this.#begin(row, group)));
    }
  }

  #update(row: string, run: Run, changes: ReadonlyMap<string, Element | undefined>): Written {
    const elements: Element[] = [];
    for (const before of run.elements) {
      const element = changes.has(before.name) ? changes.get(before.name) : before;
      if (element !== undefined) elements.push(element);
      if (element !== undefined && element !== before) observeDot(run.clock, element.dot);
    }
    run.elements = elements;
    if (elements.length === 0) this.#runs.delete(row);
    else this.#runs.set(row, run);
    return this.#encoded(run);
  }

  #encoded(run: Run): Written {
    const written = writtenRun(this.type, run.elements, run.clock);
    run.bytes = written.value;
    return written;
  }

  /** Creates a run whose clock is `clock` plus the dots of its elements. */
  #begin(row: string, elements: readonly Element[], clock?: VersionVector): Run {
    const run: Run = { elements, clock: new Map(clock), bytes: undefined };
    for (const element of elements) {
      this.#rows.set(element.name, row);
      observeDot(run.clock, element.dot);
    }
    this.#runs.set(row, run);
    return run;
  }
}

/** Encodes a run. An empty run becomes a tombstone that keeps the run's clock. */
export function writtenRun(
  type: CollectionType,
  elements: readonly Element[],
  clock: VersionVector,
): Written & { readonly value: Buffer } {
  if (elements.length === 0) return { tombstone: true, expiryMs: 0, value: encodeSeen(clock) };
  return {
    tombstone: false,
    kind: COLLECTION,
    expiryMs: 0,
    value: encodeCollection({ type, clock, elements: sortedByName(elements) }),
  };
}

/** Compares elements by name, which is the order of lists and streams. */
export function byName(a: Element, b: Element): number {
  return a.name < b.name ? -1 : 1;
}

/** The input is usually sorted already, and checking that is cheaper than sorting. */
function sortedByName(elements: readonly Element[]): readonly Element[] {
  for (let at = 1; at < elements.length; at++)
    if (elements[at].name < elements[at - 1].name) return elements.toSorted(byName);
  return elements;
}

/**
 * Whether two list elements are adjacent. A run with elements from both ends of a list would span all other runs
 * (`cluster/storage/counts/runs.ts`).
 */
function areNeighbours(a: Element, b: Element): boolean {
  let distance = 0;
  for (let at = 0; at < LIST_POSITION_BYTES; at++)
    distance = distance * 256 + (b.name.charCodeAt(at) - a.name.charCodeAt(at));
  return distance <= 1;
}

/** Whether two stream entries are close in time. A reader must look as far back as the longest run reaches. */
function areContemporary(a: Element, b: Element): boolean {
  let distance = 0;
  for (let at = STREAM_ENTRY.length; at < STREAM_ENTRY.length + TIME_BYTES; at++)
    distance = distance * 256 + (b.name.charCodeAt(at) - a.name.charCodeAt(at));
  return distance <= RUN_MS_MAX;
}

/** Groups new elements into runs, one per row. */
export function groupIntoRuns(type: CollectionType, elements: Element[]): Element[][] {
  // A stream's metadata is rewritten often, so only its entries share rows.
  const mayJoin = ({ name }: Element): boolean => type === 'list' || name.startsWith(STREAM_ENTRY);
  const groups: Element[][] = [];
  let bytes = RUN_BYTES_MAX;
  for (const element of sortedByName(elements)) {
    const more = mayJoin(element) ? RUN_ELEMENT_BYTES + element.name.length + element.value.length : RUN_BYTES_MAX;
    bytes += more;
    const group = groups.at(-1);
    const isNear = (run: Element[]): boolean =>
      type === 'list' ? areNeighbours(run[run.length - 1], element) : areContemporary(run[0], element);
    if (bytes > RUN_BYTES_MAX || (group !== undefined && !isNear(group))) {
      groups.push([]);
      bytes = more;
    }
    groups.at(-1)?.push(element);
  }
  return groups;
}
