/** `XDELEX` and `XACKDEL`: delete entries, and say what becomes of those that groups have not acknowledged. */
import type { KeyCall } from '../../datatypes/key-type.js';
import { STREAM, type Stream } from '../../datatypes/stream.js';
import { INVALID_ID } from '../../datatypes/stream-id.js';
import type { Unacknowledged } from '../../datatypes/stream-trim.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { SYNTAX_ERROR } from '../command-error.js';
import { onKey } from '../on-key.js';
import { UNACKNOWLEDGED } from './add-arguments.js';
import { parseIds } from './id-arguments.js';

/** What is answered for each id. */
const NOT_THERE = -1;
const DELETED = 1;
const AWAITED = 2;

interface Deletion {
  readonly ids: readonly Buffer[];
  readonly unacknowledged: Unacknowledged;
}

/** Reads `[KEEPREF|DELREF|ACKED] IDS count id …` from a place on, or returns the text of an error. */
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

/** Deletes an entry. Returns whether it was there, or that a group waits for it. */
function deleteEntry(stream: Stream, id: string, unacknowledged: Unacknowledged): boolean | 'awaited' {
  if (unacknowledged === 'kept' && stream.isAwaited(id)) return 'awaited';
  if (unacknowledged === 'forgotten') stream.acknowledgeAll(id);
  return stream.delete([id]) > 0;
}

/** `answer` deletes one entry, and says how that went. */
function deleting(
  first: number,
  isThere: (stream: Stream, args: readonly Buffer[]) => boolean,
  answer: (stream: Stream, id: string, unacknowledged: Unacknowledged, args: readonly Buffer[]) => number,
): Pick<Parameters<typeof onKey<Stream>>[1], 'run' | 'takesMany'> {
  return {
    takesMany: true,
    run(stream: Stream, { args, out }: KeyCall) {
      const deletion = readDeletion(args, first);
      if (typeof deletion === 'string') return deletion;
      const { ids: given, unacknowledged } = deletion;
      // Redis looks at the ids only if there is something to delete from.
      const ids = isThere(stream, args) ? parseIds(given, 0) : given.map(() => undefined);
      if (ids === undefined) return INVALID_ID;
      const { length } = stream;
      out.array(ids.length);
      for (const id of ids) out.integer(id === undefined ? NOT_THERE : answer(stream, id, unacknowledged, args));
      if (stream.length === length) stream.beQuiet();
      return undefined;
    },
  };
}

export const deletingCommands: readonly CommandRow[] = [
  onKey(STREAM, {
    name: 'xdelex',
    complexity: 'O(1) for each single item to delete in the stream, regardless of the stream size.',
    summary: 'Delete entries of a stream, also from what groups have not acknowledged, or only if all groups have',
    ...deleting(
      2,
      ({ size }) => size > 0,
      (stream, id, unacknowledged) => {
        const deleted = deleteEntry(stream, id, unacknowledged);
        return deleted === 'awaited' ? AWAITED : deleted ? DELETED : NOT_THERE;
      },
    ),
  }),
  onKey(STREAM, {
    name: 'xackdel',
    complexity: 'O(1) for each message ID processed.',
    summary: 'Acknowledge entries and delete them, at once or when all groups have acknowledged them',
    ...deleting(
      3,
      (stream, args) => stream.group(args[2].toString('latin1')) !== undefined,
      (stream, id, unacknowledged, args) => {
        if (stream.group(args[2].toString('latin1'))?.acknowledge(id) !== true) return NOT_THERE;
        return deleteEntry(stream, id, unacknowledged) === 'awaited' ? AWAITED : DELETED;
      },
    ),
  }),
];
