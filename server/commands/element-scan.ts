/**
 * `HSCAN`, `SSCAN` and `ZSCAN`. A scan returns every element that exists throughout it, and can continue on any node.
 */

import type { ScanStep } from '../../cluster/collections/data-type.js';
import { isNameCursor } from '../../cluster/collections/key-command.js';
import type { ElementMap, ScanPage } from '../datatypes/element-map.js';
import type { KeyFunction } from '../datatypes/key-type.js';
import { type NeededElements, scanned } from '../datatypes/needed-elements.js';
import { INVALID_CURSOR, parseCursor, parseScanOptions } from './arguments/scan-arguments.js';

/** Longest name or value that Redis allows in a listpack-encoded hash or sorted set. */
const PACKED_BYTES_MAX = 64;

interface Scanned {
  readonly size: number;
  readonly byName: ElementMap;
  /** Names in the order in which small collections are returned. */
  names(): Iterable<string>;
}

/** The scan-specific parts of a command definition. */
interface ElementScan<T> {
  readonly check: (args: readonly Buffer[]) => string | undefined;
  readonly run: KeyFunction<T>['run'];
  readonly needs: NeededElements;
}

/**
 * Whether Redis would use a compact encoding: at most `sizeMax` elements, all of them short. `valueBytes` returns the
 * size of an element's value.
 */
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
 * Builds a scan command. `valuesOf` returns the reply items that follow an element's name, and `namesOnlyOption` is the
 * option that omits them. As in Redis, a collection that `isCompact` is returned in one page, ignoring cursor and
 * count.
 */
export function elementScan<T extends Scanned>(
  isCompact: (open: T) => boolean,
  valuesOf: (open: T, name: string) => readonly Buffer[],
  namesOnlyOption = 'elements',
): ElementScan<T> {
  return {
    check: (args) => (parseCursor(args[2]) === undefined ? INVALID_CURSOR : undefined),
    needs: scanned((args) => {
      const options = parseScanOptions(args, 3, namesOnlyOption);
      // Invalid options make the command fail later, so load as little as possible.
      return { cursor: parseCursor(args[2]) ?? 0, count: typeof options === 'string' ? 1 : options.count };
    }),
    run(open, { args, out, scans }) {
      // Redis validates the options only if the key exists.
      const options = parseScanOptions(open.size === 0 ? [] : args, 3, namesOnlyOption);
      if (typeof options === 'string') return options;
      const cursor = parseCursor(args[2]) ?? 0;
      const step = scans?.get(cursor);
      const { names, next } =
        step === undefined ? pageOf(open, isCompact(open), cursor, options.count) : pageInRange(open, step);
      const parts = names
        .filter(options.matches)
        .flatMap((name) => [Buffer.from(name, 'latin1'), ...(options.namesOnly ? [] : valuesOf(open, name))]);
      out.array(2);
      out.bulkText(String(next));
      out.array(parts.length);
      for (const part of parts) out.bulk(part);
      return undefined;
    },
  };
}

function pageOf(open: Scanned, isCompact: boolean, cursor: number, count: number): ScanPage {
  if (isCompact) return { names: [...open.names()], next: 0 };
  // A name-based cursor is meaningful only to the leader that issued it, so restart the scan.
  return open.byName.scanAfter(isNameCursor(cursor) ? 0 : cursor, count);
}

/** Returns the names in a scan step's range, including any that preceding commands added. */
function pageInRange({ byName }: Scanned, { from, to, next }: ScanStep): ScanPage {
  return { names: [...byName.names()].filter((name) => name >= from && (to === undefined || name < to)), next };
}
