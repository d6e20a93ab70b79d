/**
 * HOT PATH. The elements in which a document is stored (`README.md`). The first character of a name gives the kind.
 *
 * ```
 *   root:     R | write          JSON text
 *   value:    v | write          container's ID | position | member name as JSON, empty in an array | JSON text
 *   removal:  x | write          container's ID | (first index u32 | count u32) …
 *   sum:      n | number's ID    the number, as text
 *
 *   write:    counter u64 | actor 8 bytes | sequence u32            big-endian, so newer names sort last
 *   ID:       name of the root or value that holds the node | its index in each container on the way, u32 …
 * ```
 */

import { FieldReader, FieldWriter } from '../../../cluster/bytes/byte-fields.js';
import { JSON_ROOT } from '../../../cluster/types/json.js';
import type { Dot } from '../../../cluster/versioning/object.js';

export const KIND = { root: JSON_ROOT, value: 'v', removal: 'x', sum: 'n' } as const;
export const NAME_CHARS = 21;
const INDEX_CHARS = 4;
const WORD = 2 ** 32;

/** Where a separately written value belongs. */
export interface Place {
  readonly parentId: string;
  /** Orders the children. Empty for a new member, which is ordered by its own write. */
  readonly position: string;
  /** Undefined in an array. */
  readonly name: string | undefined;
}

type IndexRange = readonly [first: number, count: number];

const ROOT_PLACE: Place = { parentId: '', position: '', name: '' };

/** `sequence` tells the elements of one command apart. */
export function freshName(kind: string, { actor, counter }: Dot, sequence: number): string {
  const actorText = Buffer.from(actor, 'hex').toString('latin1');
  return kind + wordText(Math.floor(counter / WORD)) + wordText(counter % WORD) + actorText + wordText(sequence);
}

export function childId(parentId: string, index: number): string {
  return parentId + wordText(index);
}

export function indexesIn(id: string): number[] {
  const bytes = Buffer.from(id.slice(NAME_CHARS), 'latin1');
  return Array.from({ length: bytes.length / INDEX_CHARS }, (_, at) => bytes.readUInt32BE(at * INDEX_CHARS));
}

export function encodeValue(place: Place, text: Buffer): Buffer {
  if (place.parentId === '') return text;
  const to = new FieldWriter()
    .bytes(Buffer.from(place.parentId, 'latin1'))
    .bytes(Buffer.from(place.position, 'latin1'));
  return to
    .bytes(Buffer.from(JSON.stringify(place.name) ?? ''))
    .raw(text)
    .finish();
}

export function decodeValue(name: string, value: Buffer): { readonly place: Place; readonly text: Buffer } {
  if (name[0] === KIND.root) return { place: ROOT_PLACE, text: value };
  const from = new FieldReader(value);
  const [parentId, position, quoted] = [from.bytes().toString('latin1'), from.bytes().toString('latin1'), from.bytes()];
  const place = { parentId, position, name: quoted.length === 0 ? undefined : `${JSON.parse(quoted.toString())}` };
  return { place, text: from.rest() };
}

export function encodeRemoval(containerId: string, removed: ReadonlySet<number>): Buffer {
  const to = new FieldWriter().bytes(Buffer.from(containerId, 'latin1'));
  for (const first of removed) {
    if (removed.has(first - 1)) continue;
    let count = 1;
    while (removed.has(first + count)) count++;
    to.u32(first).u32(count);
  }
  return to.finish();
}

export function decodeRemoval(value: Buffer): { readonly containerId: string; readonly ranges: readonly IndexRange[] } {
  const from = new FieldReader(value);
  const containerId = from.bytes().toString('latin1');
  const ranges: IndexRange[] = [];
  while (!from.isAtEnd()) ranges.push([from.u32(), from.u32()]);
  return { containerId, ranges };
}

function wordText(word: number): string {
  return String.fromCharCode(word >>> 24, (word >>> 16) & 0xff, (word >>> 8) & 0xff, word & 0xff);
}
