/** `XCFGSET` and `XIDMPRECORD`: manage the state with which a stream deduplicates `XADD … IDMP`. */

import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { NO_SUCH_KEY, NOT_AN_INTEGER, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import { INVALID_ID, parseId } from '../id.js';
import { STREAM, type Stream } from '../stream.js';

/** The highest value of each setting, and its unit. */
const SETTINGS: ReadonlyMap<string, readonly [max: number, unit: string]> = new Map([
  ['IDMP-DURATION', [86_400, 'seconds']],
  ['IDMP-MAXSIZE', [10_000, 'entries']],
]);

function configure(stream: Stream, { args, out }: KeyCall): string | undefined {
  if (stream.size === 0) return NO_SUCH_KEY;
  const given = new Map<string, number>();
  for (let at = 2; at < args.length; at += 2) {
    const name = keyword(args[at]);
    const [max, unit] = SETTINGS.get(name) ?? [];
    if (max === undefined || at + 1 === args.length) return SYNTAX_ERROR;
    if (given.has(name)) return `ERR ${name} specified multiple times`;
    const value = parseInt64(args[at + 1]);
    if (value === undefined) return NOT_AN_INTEGER;
    if (value < 1n || value > max) return `ERR ${name} must be between 1 and ${max} ${unit}`;
    given.set(name, Number(value));
  }
  if (given.size === 0) return 'ERR At least one parameter must be specified';
  const { durationSeconds, namesMax } = stream.producers.settings;
  stream.producers.settings = {
    durationSeconds: given.get('IDMP-DURATION') ?? durationSeconds,
    namesMax: given.get('IDMP-MAXSIZE') ?? namesMax,
  };
  out.ok();
  return undefined;
}

function checkRecord(args: readonly Buffer[]): string | undefined {
  if (parseId(args[4]) === undefined) return INVALID_ID;
  if (args[2].length === 0) return 'ERR producer ID must be non-empty';
  if (args[3].length === 0) return 'ERR idempotent ID must be non-empty';
  return undefined;
}

function record(stream: Stream, { args, out, nowMs }: KeyCall): string | undefined {
  const id = parseId(args[4]);
  // A node of an older release forwards the command without all checks.
  const error = checkRecord(args);
  if (id === undefined || error !== undefined) return error;
  if (stream.size === 0) return NO_SUCH_KEY;
  if (stream.entry(id) === undefined) return 'ERR No such message in stream';
  const insertion = { producer: args[2].toString('latin1'), name: args[3].toString('latin1') };
  const before = stream.producers.idOf(insertion, nowMs);
  if (before !== undefined && before !== id)
    return 'ERR IID already exists for this producer with a different stream ID';
  if (before === undefined) stream.recordIdmp(insertion, id, nowMs);
  out.ok();
  return undefined;
}

export const idempotencyCommands: readonly CommandRow[] = [
  onKey(STREAM, {
    name: 'xcfgset',
    summary: 'Set the retention limits for the idempotency ids (IDMP) of a stream',
    run: configure,
  }),
  onKey(STREAM, {
    name: 'xidmprecord',
    summary: 'Record the idempotency id of an existing entry',
    check: checkRecord,
    run: record,
  }),
];
