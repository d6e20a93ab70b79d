/** `XDELEX` and `XACKDEL`: delete entries, with a policy for those that consumer groups have not acknowledged. */

import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { INVALID_ID } from '../id.js';
import { STREAM, type Stream } from '../stream.js';
import type { Unacknowledged } from '../trim.js';
import { parseIds } from './id-arguments.js';
import { UNACKNOWLEDGED } from './xadd-arguments.js';

/** Result codes, one per id. */
const NOT_FOUND = -1;
const DELETED = 1;
const STILL_REFERENCED = 2;

interface Deletion {
  readonly ids: readonly Buffer[];
  readonly unacknowledged: Unacknowledged;
}

/** Parses `[KEEPREF|DELREF|ACKED] IDS count id …` from index `first`, or returns an error message. */
function readDeletion(args: readonly Buffer[], first: number): Deletion | string {
  let ids: readonly Buffer[] | undefined;
  let unacknowledged: Unacknowledged | undefined;
  for (let at = first; at < args.length; at++) {
    const word = keyword(args[at]);
    const given = UNACKNOWLEDGED.get(word);
    if (given !== undefined && unacknowledged === undefined) {
      unacknowledged = given;
    } else if (word === 'IDS' && at + 1 < args.length) {
      const count = parseInt64(args[++at]) ?? 0n;
      if (count < 1n) return 'ERR Number of IDs must be a positive integer';
      ids = args.slice(at + 1, at + 1 + Number(count));
      if (BigInt(ids.length) !== count) return 'ERR The `numids` parameter must match the number of arguments';
      at += ids.length;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return ids === undefined ? SYNTAX_ERROR : { ids, unacknowledged: unacknowledged ?? 'pending' };
}

/**
 * Deletes an entry and returns whether it existed. With `ACKED`, keeps it and returns `'awaited'` if a group has yet to
 * acknowledge it.
 */
function deleteEntry(stream: Stream, id: string, unacknowledged: Unacknowledged): boolean | 'awaited' {
  if (unacknowledged === 'kept' && stream.isAwaited(id)) return 'awaited';
  if (unacknowledged === 'forgotten') stream.acknowledgeAll(id);
  return stream.delete([id]) > 0;
}

/** `deleteOne` deletes one entry and returns its result code. */
function deleting(
  first: number,
  exists: (stream: Stream, args: readonly Buffer[]) => boolean,
  deleteOne: (stream: Stream, id: string, unacknowledged: Unacknowledged, args: readonly Buffer[]) => number,
): Pick<Parameters<typeof onKey<Stream>>[1], 'run'> {
  return {
    run(stream: Stream, { args, out }: KeyCall) {
      const deletion = readDeletion(args, first);
      if (typeof deletion === 'string') return deletion;
      const { ids: given, unacknowledged } = deletion;
      // Redis validates the ids only if the stream or group exists.
      const ids = exists(stream, args) ? parseIds(given, 0) : given.map(() => undefined);
      if (ids === undefined) return INVALID_ID;
      const { length } = stream;
      stream.require(() => ids.filter((id) => id !== undefined));
      out.array(ids.length);
      for (const id of ids) out.integer(id === undefined ? NOT_FOUND : deleteOne(stream, id, unacknowledged, args));
      if (stream.length === length) stream.suppressEvents();
      return undefined;
    },
  };
}

export const deletingCommands: readonly CommandRow[] = [
  onKey(STREAM, {
    name: 'xdelex',
    complexity: 'One lookup per ID',
    summary: 'Delete entries of a stream, with a policy for unacknowledged ones',
    ...deleting(
      2,
      ({ size }) => size > 0,
      (stream, id, unacknowledged) => {
        const deleted = deleteEntry(stream, id, unacknowledged);
        return deleted === 'awaited' ? STILL_REFERENCED : deleted ? DELETED : NOT_FOUND;
      },
    ),
  }),
  onKey(STREAM, {
    name: 'xackdel',
    complexity: 'O(M*log(P)) for M IDs among P pending entries',
    summary: 'Acknowledge entries and delete them, at once or when all groups have acknowledged them',
    ...deleting(
      3,
      (stream, args) => stream.group(args[2].toString('latin1')) !== undefined,
      (stream, id, unacknowledged, args) => {
        if (stream.group(args[2].toString('latin1'))?.acknowledge(id) !== true) return NOT_FOUND;
        return deleteEntry(stream, id, unacknowledged) === 'awaited' ? STILL_REFERENCED : DELETED;
      },
    ),
  }),
];
