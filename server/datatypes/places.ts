/**
 * The names of a list's elements, whose order is that of the list. Nodes that push at once make different ones, and what one command
 * pushes stays together.
 *
 * ```
 *   place u48 | writer u24        the ends count on: one place lower or higher for each command that pushes
 *   … | place u32 | writer u24    below that: what one command has pushed together, or what was inserted behind an element
 * ```
 *
 * Big-endian, as the names are compared byte by byte. An element comes before all that is below it.
 */
import { LIST_PLACE_BYTES as TOP_BYTES } from '../../cluster/versioning/collection.js';

const BELOW_BYTES = 4;
const WRITER_BYTES = 3;
const TOP_MIDDLE = 2 ** 47;
const BELOW_MIDDLE = 2 ** 31;

/** A name for the first element of a list. `writer`: a number that concurrent writers do not share, if they are lucky. */
export function firstPlace(writer: number): string {
  return written(TOP_MIDDLE, TOP_BYTES, writer);
}

/** A name before or behind all others, of which `end` is the first or the last. */
export function outerPlace(end: string, isBefore: boolean, writer: number): string {
  return written(numberIn(end, 0, TOP_BYTES) + (isBefore ? -1 : 1), TOP_BYTES, writer);
}

/** The name of one of several elements that are pushed together to `place`. */
export function placeWithin(place: string, index: number, writer: number): string {
  return place + written(BELOW_MIDDLE + index, BELOW_BYTES, writer);
}

/** A name between two neighbours. It stays short, also where thousands are inserted at one place. */
export function placeBetween(before: string, behind: string, writer: number): string {
  const next = besides(before, 1, writer);
  if (next !== undefined && next > before && next < behind) return next;
  if (behind.startsWith(before)) {
    const previous = besides(behind.slice(0, before.length + BELOW_BYTES + WRITER_BYTES), -1, writer);
    if (previous !== undefined && previous > before && previous < behind) return previous;
  }
  return before + written(BELOW_MIDDLE, BELOW_BYTES, writer);
}

/** The name with the next place, on the same level. Undefined: there is none. */
function besides(name: string, step: 1 | -1, writer: number): string | undefined {
  const isTop = name.length === TOP_BYTES + WRITER_BYTES;
  const bytes = isTop ? TOP_BYTES : BELOW_BYTES;
  const at = name.length - WRITER_BYTES - bytes;
  const place = numberIn(name, at, bytes) + step;
  return place < 0 || place >= 256 ** bytes ? undefined : name.slice(0, at) + written(place, bytes, writer);
}

function numberIn(name: string, at: number, bytes: number): number {
  let number = 0;
  for (let i = at; i < at + bytes; i++) number = number * 256 + name.charCodeAt(i);
  return number;
}

/** `String.fromCharCode` makes a short text much faster than what puts it together byte by byte. */
function written(place: number, bytes: number, writer: number): string {
  // Operations on bits take the lowest 32.
  const end = String.fromCharCode(
    place >>> 24,
    (place >>> 16) & 0xff,
    (place >>> 8) & 0xff,
    place & 0xff,
    (writer >>> 16) & 0xff,
    (writer >>> 8) & 0xff,
    writer & 0xff,
  );
  const high = Math.floor(place / 2 ** 32);
  return bytes === TOP_BYTES ? String.fromCharCode(high >>> 8, high & 0xff) + end : end;
}
