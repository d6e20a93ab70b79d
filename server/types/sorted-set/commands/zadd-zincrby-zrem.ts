/** `ZADD`, `ZINCRBY` and `ZREM`. */

import { textOf } from '../../../../cluster/bytes/short-bytes.js';
import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { NAMED } from '../../../datatypes/needed-elements.js';
import { NOT_A_FLOAT, parseDouble } from '../../../datatypes/parse-double.js';
import { eachOf, ITEMS_PER_STEP } from '../../../datatypes/work.js';
import { type Member, SORTED_SET } from '../sorted-set.js';

const NOT_A_NUMBER = 'ERR resulting score is not a number (NaN)';
const OPTIONS: ReadonlySet<string> = new Set(['NX', 'XX', 'GT', 'LT', 'CH', 'INCR']);
const NO_OPTIONS: ReadonlySet<string> = new Set();
const ONLY_INCR: ReadonlySet<string> = new Set(['INCR']);
const LETTER_A = 65;
const COST = 'At most O(M*log(N)) to change M of N members';

export interface ZaddArguments {
  readonly options: ReadonlySet<string>;
  readonly members: readonly Member[];
}

function parseZadd(args: readonly Buffer[], isIncrement = false): ZaddArguments {
  let options = isIncrement ? ONLY_INCR : NO_OPTIONS;
  let at = 2;
  for (; at < args.length && args[at][0] >= LETTER_A && OPTIONS.has(keyword(args[at])); at++)
    options = new Set(options).add(keyword(args[at]));
  const words = args.length - at;
  if (words === 0 || words % 2 !== 0) fail(SYNTAX_ERROR);
  if (options.has('NX') && options.has('XX')) fail('ERR XX and NX options at the same time are not compatible');
  if (options.size > 1 && ['GT', 'LT', 'NX'].filter((option) => options.has(option)).length > 1) {
    fail('ERR GT, LT, and/or NX options at the same time are not compatible');
  }
  if (options.has('INCR') && words > 2) fail('ERR INCR option supports a single increment-element pair');
  const members: Member[] = [];
  for (; at < args.length; at += 2) {
    const score = parseDouble(args[at] as Buffer);
    if (score === undefined) fail(NOT_A_FLOAT);
    members.push({ name: textOf(args[at + 1]), score });
  }
  return { options, members };
}

/** Returns the member's new score, or undefined if the options prevent the update. An increment may yield NaN. */
function newScore(current: number | undefined, score: number, options: ReadonlySet<string>): number | undefined {
  if (current === undefined) return options.has('XX') ? undefined : score;
  if (options.has('NX')) return undefined;
  const next = options.has('INCR') ? current + score : score;
  const stays = (options.has('GT') && next <= current) || (options.has('LT') && next >= current);
  return stays ? undefined : next;
}

/** Builds a `ZADD`-like command whose arguments are parsed by `read`. */
export function zaddRow(
  row: Pick<CommandRow, 'name' | 'summary'> & Pick<KeyFunction, 'onlyAdds'>,
  read: (args: readonly Buffer[]) => ZaddArguments,
): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    needs: NAMED,
    complexity: COST,
    parse: read,
    *run(members, { options, members: given }, { out }) {
      let added = 0;
      let changed = 0;
      let last: number | undefined;
      for (let at = 0; at < given.length; at++) {
        const { name, score } = given[at];
        if (at % ITEMS_PER_STEP === ITEMS_PER_STEP - 1) yield;
        const current = members.score(name);
        last = newScore(current, score, options);
        if (Number.isNaN(last)) return NOT_A_NUMBER;
        if (last === current && last !== undefined && !options.has('INCR')) members.reassign(name);
        if (last === undefined || last === current) continue;
        if (options.has('INCR')) members.increase(name, last, score);
        else members.set(name, last);
        if (current === undefined) added++;
        else changed++;
      }
      if (!options.has('INCR')) out.integer(options.has('CH') ? added + changed : added);
      else if (last === undefined) out.nullBulk();
      else out.double(last);
      return undefined;
    },
  });
}

const NUMBER = /^[-+]?(?:[\d.]|inf)/i;

/** With options, `ZADD` depends on the existing members. */
function hasNoOptions(args: readonly Buffer[]): boolean {
  return NUMBER.test(args[2]?.toString('latin1') ?? '');
}

export const zaddCommands: readonly CommandRow[] = [
  zaddRow(
    { name: 'zadd', summary: 'Add members to a sorted set, or update their scores', onlyAdds: hasNoOptions },
    (args) => parseZadd(args),
  ),
  zaddRow(
    { name: 'zincrby', summary: 'Increment the score of a member of a sorted set. Returns the new score' },
    (args) => parseZadd(args, true),
  ),
  onKey(SORTED_SET, {
    name: 'zrem',
    needs: NAMED,
    complexity: COST,
    summary: 'Remove members from a sorted set. Returns the number removed',
    *run(members, { args, out }) {
      let removed = 0;
      yield* eachOf(args.slice(2), (name) => {
        if (members.delete(name.toString('latin1'))) removed++;
      });
      out.integer(removed);
      return undefined;
    },
  }),
];
