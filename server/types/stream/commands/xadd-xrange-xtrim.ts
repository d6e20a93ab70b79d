/** `XADD`, `XLEN`, `XRANGE`, `XREVRANGE`, `XDEL`, `XTRIM` and `XSETID`. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { integerOf, keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, NO_SUCH_KEY, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { HIGHEST_ID, INVALID_ID, idAt, idText, idWithin, LOWEST_ID, parseId } from '../id.js';
import { STREAM, type Stream } from '../stream.js';
import { countToTrim, type Trim, trimStream } from '../trim.js';
import { firstOf, writeFirst } from './entry-replies.js';
import { boundOf, parseIds } from './id-arguments.js';
import { parseXadd, parseXtrim, type XaddArguments } from './xadd-arguments.js';

const EXHAUSTED = 'ERR The stream has exhausted the last possible ID, unable to add more items';
const ID_TOO_SMALL = 'ERR The ID specified in XADD is equal or smaller than the target stream top item';

function add(
  stream: Stream,
  options: XaddArguments,
  { args, out, nowMs, position }: KeyCall,
): string | undefined | Work<undefined> {
  const { id: given, onlyIfExists, trim, fieldsAt, insertion } = options;
  if (onlyIfExists && stream.size === 0) {
    out.nullBulk();
    return undefined;
  }
  const before = insertion && stream.producers.idOf(insertion, nowMs);
  if (before !== undefined) {
    stream.countDuplicate();
    out.bulkText(idText(before));
    return undefined;
  }
  const { lastId } = stream;
  if (lastId === HIGHEST_ID) return EXHAUSTED;
  const id =
    given === 'next' ? idAt(nowMs, lastId, position) : 'ms' in given ? idWithin(given.ms, lastId, position) : given.id;
  if (id === undefined || id <= lastId) return ID_TOO_SMALL;
  stream.add(id, args.slice(fieldsAt));
  if (insertion !== undefined) stream.recordIdmp(insertion, id, nowMs);
  out.bulkBinary(idText(id));
  return trim !== undefined && countToTrim(stream, trim) > 0 ? trimmed(stream, trim) : undefined;
}

function* trimmed(stream: Stream, trim: Trim): Work<undefined> {
  yield* trimStream(stream, trim);
}

interface Range {
  readonly start: string;
  readonly end: string;
  /** Undefined means no limit. */
  readonly count: number | undefined;
}

/** Reads `key start end [COUNT count]`. */
function readRange(args: readonly Buffer[], isReverse: boolean): Range {
  const start = boundOf(args[isReverse ? 3 : 2], true);
  const end = boundOf(args[isReverse ? 2 : 3], false);
  let count: number | undefined;
  for (let at = 4; at < args.length; at += 2) {
    if (keyword(args[at]) !== 'COUNT' || at + 1 === args.length) fail(SYNTAX_ERROR);
    const given = integerOf(args[at + 1]);
    count = Math.max(0, Number(given));
  }
  return { start, end, count };
}

function rangeRow(name: string, isReverse: boolean, summary: string): CommandRow {
  return onParsed(STREAM, {
    name,
    complexity: 'O(log(N)+M) to return M of N entries',
    summary,
    parse: (args) => readRange(args, isReverse),
    run(stream, { start, end, count }, { out }) {
      if (stream.size === 0) {
        out.array(0);
      } else if (count === 0) {
        out.nullArray();
      } else {
        return writeFirst(out, stream.range(start, end, isReverse), count ?? Number.POSITIVE_INFINITY);
      }
      return undefined;
    },
  });
}

interface XsetidArguments {
  readonly id: string;
  readonly added: number | undefined;
  readonly deletedId: string | undefined;
}

/** Reads `key last-id [ENTRIESADDED count] [MAXDELETEDID id]`. */
function parseXsetid(args: readonly Buffer[]): XsetidArguments {
  const id = parseId(args[2]);
  if (id === undefined) fail(INVALID_ID);
  let added: number | undefined;
  let deletedId: string | undefined;
  for (let at = 3; at < args.length; at += 2) {
    const word = at + 1 < args.length ? keyword(args[at]) : '';
    if (word === 'ENTRIESADDED') {
      const given = integerOf(args[at + 1]);
      if (given < 0n) fail('ERR entries_added must be positive');
      added = Number(given);
    } else if (word === 'MAXDELETEDID') {
      deletedId = parseId(args[at + 1]);
      if (deletedId === undefined) fail(INVALID_ID);
      if (id < deletedId) fail('ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id');
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return { id, added, deletedId };
}

function setLast(stream: Stream, { id, added, deletedId }: XsetidArguments, { out }: KeyCall): string | undefined {
  if (stream.size === 0) return NO_SUCH_KEY;
  if (id < stream.deletedId) return 'ERR The ID specified in XSETID is smaller than current max_deleted_entry_id';
  if (firstOf(stream.between(id), 1).length > 0) {
    return 'ERR The ID specified in XSETID is smaller than the target stream top item';
  }
  if (added !== undefined && stream.length > added) {
    return 'ERR The entries_added specified in XSETID is smaller than the target stream length';
  }
  stream.setLast(id, added, deletedId === LOWEST_ID ? undefined : deletedId);
  out.ok();
  return undefined;
}

export const entryCommands: readonly CommandRow[] = [
  onParsed(STREAM, {
    name: 'xadd',
    // With options or an ID, it depends on the existing entries.
    onlyAdds: (args) => args[2]?.toString('latin1') === '*',
    keys: {
      ...{ first: 1, last: 1, step: 1, flags: ['RW', 'update'] },
      notes: 'UPDATE instead of INSERT because of the optional trimming feature',
    },
    complexity: 'O(1), plus O(M) if it trims M entries',
    summary: 'Append an entry to a stream. Returns its id',
    parse: parseXadd,
    run: add,
  }),
  onKey(STREAM, {
    name: 'xlen',
    summary: 'Count the entries of a stream',
    run(stream, { out }) {
      out.integer(stream.length);
      return undefined;
    },
  }),
  rangeRow('xrange', false, 'Get the entries between two ids of a stream'),
  rangeRow('xrevrange', true, 'Get the entries between two ids of a stream, in reverse order'),
  onKey(STREAM, {
    name: 'xdel',
    complexity: 'One lookup per ID',
    summary: 'Delete entries of a stream',
    run(stream, { args, out }) {
      // Redis validates the ids only if the key exists.
      const ids = stream.size === 0 ? [] : parseIds(args, 2);
      if (ids === undefined) return INVALID_ID;
      out.integer(stream.delete(ids));
      return undefined;
    },
  }),
  onParsed(STREAM, {
    name: 'xtrim',
    complexity: 'O(M) for M removed entries, which are held in memory meanwhile',
    summary: 'Remove the first entries of a stream, down to a length or up to an id',
    parse: parseXtrim,
    *run(stream, trim, { out }) {
      out.integer(yield* trimStream(stream, trim));
      return undefined;
    },
  }),
  onParsed(STREAM, {
    name: 'xsetid',
    summary: 'Set the last id and related metadata of a stream',
    parse: parseXsetid,
    run: setLast,
  }),
];
