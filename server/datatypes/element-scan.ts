/** `HSCAN`, `SSCAN` and `ZSCAN`. A scan gives every element that is there all the time, and can go on at any node. */

import type { ScanStep } from '../../cluster/collections/data-type.js';
import { NAME_CURSOR_MIN } from '../../cluster/collections/key-command.js';
import { INVALID_CURSOR, parseCursor, parseScanOptions } from '../commands/arguments/scan-arguments.js';
import type { ByName, ScanPage } from './by-name.js';
import type { KeyFunction } from './key-type.js';

/** Redis packs a hash or a sorted set if none of its parts is longer. */
const PACKED_BYTES_MAX = 64;

interface Scanned {
  readonly size: number;
  readonly byName: ByName;
  /** In the order in which small collections are given. */
  names(): Iterable<string>;
}

/** For the row of a command. */
interface ElementScan<T> {
  readonly check: (args: readonly Buffer[]) => string | undefined;
  readonly run: KeyFunction<T>['run'];
  readonly scanIn: NonNullable<KeyFunction['scanIn']>;
}

/** Whether no more than `sizeMax` elements are there, and each is short. `valueBytes`: how long what stands behind a name is. */
export function isPacked<T extends Scanned>(
  open: T,
  sizeMax: number,
  valueBytes = (_name: string): number => 0,
): boolean {
  if (open.size > sizeMax) return false;
  for (const name of open.byName.names()) {
    if (name.length > PACKED_BYTES_MAX || valueBytes(name) > PACKED_BYTES_MAX) return false;
  }
  return true;
}

/**
 * `more` gives what stands in the reply behind the name of an element. `isWhole`: whether Redis would keep the collection packed. It is then given
 * at once, whatever cursor and count say. `alone`: the option that leaves out what `more` gives.
 */
export function elementScan<T extends Scanned>(
  isWhole: (open: T) => boolean,
  more: (open: T, name: string) => readonly Buffer[],
  alone = 'elements',
): ElementScan<T> {
  return {
    check: (args) => (parseCursor(args[2]) === undefined ? INVALID_CURSOR : undefined),
    scanIn(args) {
      const options = parseScanOptions(args, 3, alone);
      // With wrong options it gives nothing.
      return { cursor: parseCursor(args[2]) ?? 0, count: typeof options === 'string' ? 1 : options.count };
    },
    run(open, { args, out, scans }) {
      // Redis looks at the options only if the key exists.
      const options = parseScanOptions(open.size === 0 ? [] : args, 3, alone);
      if (typeof options === 'string') return options;
      const cursor = parseCursor(args[2]) ?? 0;
      const step = scans?.get(cursor);
      const { names, next } =
        step === undefined ? pageOf(open, isWhole(open), cursor, options.count) : within(open, step);
      const parts = names
        .filter(options.matches)
        .flatMap((name) => [Buffer.from(name, 'latin1'), ...(options.isAlone ? [] : more(open, name))]);
      out.array(2);
      out.bulkText(String(next));
      out.array(parts.length);
      for (const part of parts) out.bulk(part);
      return undefined;
    },
  };
}

function pageOf(open: Scanned, isWhole: boolean, cursor: number, count: number): ScanPage {
  if (isWhole) return { names: [...open.names()], next: 0 };
  // Only the lead that has given it knew where such a one stands.
  const isOfNames = cursor >= NAME_CURSOR_MIN && cursor < 2 * NAME_CURSOR_MIN;
  return open.byName.behind(isOfNames ? 0 : cursor, count);
}

/** Also what commands before it have added there. */
function within({ byName }: Scanned, { from, to, next }: ScanStep): ScanPage {
  return { names: [...byName.names()].filter((name) => name >= from && (to === undefined || name < to)), next };
}
