/**
 * Elements of a list, or entries of a stream, that were added together share a row, a *run*: a replica then has one row to keep for many
 * elements. A change of one of them writes the run once more, so a run is short. Its row has the name that its first element had.
 *
 * The value of such a row is a collection of its own (`cluster/versioning/collection.ts`). So two versions of a run, from both sides of a cut, merge as
 * small ones do, and what one side has removed stays removed.
 */

import { allocBytes, textOf } from '../bytes/short-bytes.js';
import type { ActorId } from '../versioning/actor.js';
import {
  type CollectionType,
  decodeCollection,
  type Element,
  encodeCollection,
  encodeSeen,
  LIST_PLACE_BYTES,
  STREAM_ENTRY,
} from '../versioning/collection.js';
import type { Written } from '../versioning/encoded.js';
import { COLLECTION } from '../versioning/kinds.js';
import type { VersionVector } from '../versioning/object.js';
import { LOOSE_RUNS_MAX, RUN_BYTES_MAX, RUN_ELEMENT_BYTES } from './limits.js';
import { UNPACKED_MAX } from './packed/packed-elements.js';
import { PackedMap, type Packing } from './packed/packed-map.js';

/** The elements of a row, as it was read. */
export interface RowRead {
  readonly elements: readonly Element[];
  /** All writes that a run has seen. Undefined: the row has one element, and is no run. */
  readonly clock?: VersionVector;
}

interface Run {
  /** There are so few that they are looked through. */
  elements: readonly Element[];
  readonly clock: Map<ActorId, number>;
  /** Its encoding, if this node has written it. */
  bytes?: Buffer | undefined;
}

/** Stands for the row of an element that shares it with no other. */
const ALONE = '';
const NOTHING = Buffer.alloc(0);
const SHARED_MAX = 255;

/** The name of a row is nearly that of each element in it: how many bytes they share, and the rest. */
const ROW_NAMES: Packing<string> = {
  looseMax: UNPACKED_MAX,
  pack(row, name) {
    if (row === ALONE) return NOTHING;
    let shared = 0;
    while (shared < SHARED_MAX && shared < row.length && row.charCodeAt(shared) === name.charCodeAt(shared)) shared++;
    const bytes = allocBytes(1 + row.length - shared);
    bytes[0] = shared;
    for (let at = shared; at < row.length; at++) bytes[1 + at - shared] = row.charCodeAt(at);
    return bytes;
  },
  unpack: (bytes, name) => (bytes.length === 0 ? ALONE : name.slice(0, bytes[0]) + textOf(bytes, 1)),
};

const RUNS: Packing<Run> = {
  looseMax: LOOSE_RUNS_MAX,
  keepsRecent: true,
  // The type makes no difference to the bytes of the elements.
  pack: ({ elements, clock, bytes }) => bytes ?? encodeCollection({ type: 'list', clock, elements }),
  unpack(bytes) {
    const { elements, clock } = decodeCollection(bytes);
    return { elements, clock: new Map(clock), bytes };
  },
};

/** Which elements of an open collection share a row. */
export class ElementRuns {
  readonly type: CollectionType;
  /** By the name of the element. */
  readonly #rows = new PackedMap(ROW_NAMES);
  /** By the name of the row. */
  readonly #runs = new PackedMap(RUNS);

  private constructor(type: CollectionType) {
    this.type = type;
  }

  /** Undefined: elements of this type never share rows. */
  static of(type: CollectionType): ElementRuns | undefined {
    return type === 'list' || type === 'stream' ? new ElementRuns(type) : undefined;
  }

  /** How many elements there are. */
  get size(): number {
    return this.#rows.size;
  }

  /** Takes note of a row that is there. */
  add(row: string, { elements, clock }: RowRead): void {
    if (clock === undefined) for (const { name } of elements) this.#rows.set(name, ALONE);
    else this.#begin(row, elements, clock);
  }

  /** Takes note of a row that was written elsewhere. Returns what has become of its elements. */
  change(row: string, read: RowRead): Map<string, Element | undefined> {
    const names = this.#runs.get(row)?.elements.map(({ name }) => name) ?? (this.#rows.get(row) === ALONE ? [row] : []);
    const changes = new Map<string, Element | undefined>(names.map((name) => [name, undefined]));
    for (const name of changes.keys()) this.#rows.delete(name);
    this.#runs.delete(row);
    this.add(row, read);
    for (const element of read.elements) changes.set(element.name, element);
    return changes;
  }

  /** Reports the rows that these changes alter, which count as written from now on: those of a single element, and runs. */
  changed(
    changes: ReadonlyMap<string, Element | undefined>,
    writeAlone: (element: Element | undefined, row: string) => void,
    writeRun: (row: string, written: Written) => void,
  ): void {
    const runs = new Map<string, Run>();
    const added: Element[] = [];
    for (const [name, element] of changes) {
      const row = this.#rows.get(name);
      if (row === undefined) {
        // What has come and gone since the last write never had a row.
        if (element !== undefined) added.push(element);
        continue;
      }
      if (element === undefined) this.#rows.delete(name);
      if (row === ALONE) writeAlone(element, name);
      else if (!runs.has(row)) runs.set(row, this.#runs.get(row) ?? { elements: [], clock: new Map() });
    }
    for (const [row, run] of runs) writeRun(row, this.#update(row, run, changes));
    for (const some of together(this.type, added)) {
      const row = some[0].name;
      if (some.length === 1) {
        this.#rows.set(row, ALONE);
        writeAlone(some[0], row);
      } else writeRun(row, this.#encoded(this.#begin(row, some)));
    }
  }

  #update(row: string, run: Run, changes: ReadonlyMap<string, Element | undefined>): Written {
    const elements: Element[] = [];
    for (const before of run.elements) {
      const element = changes.has(before.name) ? changes.get(before.name) : before;
      if (element !== undefined) elements.push(element);
      if (element !== undefined && element !== before) note(run.clock, element);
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

  /** `clock`: all writes that it has seen besides those of its elements. */
  #begin(row: string, elements: readonly Element[], clock?: VersionVector): Run {
    const run: Run = { elements, clock: new Map(clock), bytes: undefined };
    for (const element of elements) {
      this.#rows.set(element.name, row);
      note(run.clock, element);
    }
    this.#runs.set(row, run);
    return run;
  }
}

function note(clock: Map<ActorId, number>, { dot }: Element): void {
  if ((clock.get(dot.actor) ?? 0) < dot.counter) clock.set(dot.actor, dot.counter);
}

/** The value of a run. Without elements it is deleted, and its row still says what it has seen. */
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

/** The order of lists and streams. */
export function byName(a: Element, b: Element): number {
  return a.name < b.name ? -1 : 1;
}

/** Most are in order already, and starting a sort costs more than checking that. */
function sortedByName(elements: readonly Element[]): readonly Element[] {
  for (let at = 1; at < elements.length; at++)
    if (elements[at].name < elements[at - 1].name) return elements.toSorted(byName);
  return elements;
}

/** Of a list. A run with elements of both its ends would reach over all others (`cluster/storage/counts/runs.ts`). */
function areNeighbours(a: Element, b: Element): boolean {
  let distance = 0;
  for (let at = 0; at < LIST_PLACE_BYTES; at++)
    distance = distance * 256 + (b.name.charCodeAt(at) - a.name.charCodeAt(at));
  return distance <= 1;
}

/** New elements, by the rows that they are to share. */
export function together(type: CollectionType, elements: Element[]): Element[][] {
  // What a stream has beside its entries is written again and again.
  const mayJoin = ({ name }: Element): boolean => type === 'list' || name.startsWith(STREAM_ENTRY);
  const groups: Element[][] = [];
  let bytes = RUN_BYTES_MAX;
  for (const element of sortedByName(elements)) {
    const more = mayJoin(element) ? RUN_ELEMENT_BYTES + element.name.length + element.value.length : RUN_BYTES_MAX;
    bytes += more;
    const before = groups.at(-1)?.at(-1);
    if (bytes > RUN_BYTES_MAX || (type === 'list' && before !== undefined && !areNeighbours(before, element))) {
      groups.push([]);
      bytes = more;
    }
    groups.at(-1)?.push(element);
  }
  return groups;
}
