/** `XNACK`: releases pending entries, so that other consumers can claim them immediately. */

import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { NOT_AN_INTEGER } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { INVALID_ID } from '../id.js';
import { STREAM, type Stream } from '../stream.js';
import { parseIds } from './id-arguments.js';
import { noGroup } from './xack-xpending.js';

/** Represents the maximum 64-bit delivery count. */
const DELIVERIES_MAX = 2 ** 63;
const COUNT_MAX = 2n ** 31n - 1n;

interface Release {
  readonly ids: readonly string[];
  readonly deliveriesAfter: (deliveries: number) => number;
  /** `FORCE`: also release entries that are not pending. */
  readonly isForced: boolean;
}

/** How each mode changes an entry's delivery count. */
const MODES: ReadonlyMap<string, Release['deliveriesAfter']> = new Map<string, Release['deliveriesAfter']>([
  ['SILENT', (deliveries) => Math.max(0, deliveries - 1)],
  ['FAIL', (deliveries) => deliveries],
  ['FATAL', () => DELIVERIES_MAX],
]);

/** Parses `mode IDS count id … [RETRYCOUNT count] [FORCE]` after the group, or returns an error message. */
function readRelease(args: readonly Buffer[]): Release | string {
  let deliveriesAfter = MODES.get(keyword(args[3]));
  if (deliveriesAfter === undefined) return 'ERR mode must be SILENT, FAIL, or FATAL';
  let given: readonly Buffer[] | undefined;
  let isForced = false;
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    const hasValue = at + 1 < args.length;
    if (word === 'FORCE') {
      isForced = true;
    } else if (word === 'RETRYCOUNT' && hasValue) {
      const count = parseInt64(args[++at]);
      if (count === undefined) return NOT_AN_INTEGER;
      if (count < 0n) return 'ERR Invalid RETRYCOUNT value, must be >= 0';
      deliveriesAfter = () => Number(count);
    } else if (word === 'IDS' && hasValue) {
      const count = parseInt64(args[++at]) ?? 0n;
      if (count < 1n || count > COUNT_MAX) return 'ERR numids must be a positive integer';
      given = args.slice(at + 1, at + 1 + Number(count));
      if (BigInt(given.length) !== count) return "ERR number of IDs doesn't match numids";
      at += given.length;
    } else {
      return `ERR Unrecognized XNACK option '${args[at].toString('latin1')}'`;
    }
  }
  if (given === undefined) return 'ERR syntax error, expected IDS keyword';
  const ids = parseIds(given, 0);
  return ids === undefined ? INVALID_ID : { ids, deliveriesAfter, isForced };
}

function release(stream: Stream, { args, out }: KeyCall): string | undefined {
  const group = stream.group(args[2].toString('latin1'));
  if (group === undefined) return noGroup(args);
  const options = readRelease(args);
  if (typeof options === 'string') return options;
  const { ids, deliveriesAfter, isForced } = options;
  let count = 0;
  for (const id of ids) {
    const pending = group.pendingAt(id);
    if (pending === undefined && !(isForced && stream.entry(id) !== undefined)) continue;
    group.release(id, deliveriesAfter(pending?.count ?? 0));
    count++;
  }
  out.integer(count);
  return undefined;
}

export const releasingCommands: readonly CommandRow[] = [
  onKey(STREAM, {
    name: 'xnack',
    complexity: 'O(M*log(P)) for M IDs among P pending entries',
    summary: 'Release pending entries, so that other consumers can claim them immediately',
    run: release,
  }),
];
