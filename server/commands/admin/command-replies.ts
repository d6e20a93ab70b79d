/** Builds the replies of `COMMAND` from the command definitions, in the format of Redis. */

import type { Command } from '../../protocol/catalog/command-table.js';
import type { ArgumentRow, KeySpec } from '../../protocol/catalog/described-command.js';
import { binary, type Fields, type Reply, setOf, simple } from '../reply.js';

/** Returns a command's entry in `COMMAND INFO`. */
export function infoReply(command: Command): Reply {
  const { row } = command;
  const { keys } = row;
  // Key positions are not fixed if the command takes a key count, or if its keys are followed by an equal number of
  // other arguments.
  const fixedKeys = keys?.countAt === undefined && keys?.limit === undefined ? keys : undefined;
  const specs = keys === undefined ? [] : (keys.parts ?? [keys]);
  const subcommands = command.subcommands?.all ?? [];
  return [
    command.fullName,
    row.arity,
    statuses(row.flags),
    fixedKeys?.first ?? 0,
    fixedKeys?.last ?? 0,
    fixedKeys?.step ?? 0,
    statuses(row.categories),
    setOf(row.tips ?? []),
    setOf(specs.map(keySpecReply)),
    subcommands.length > 0 ? subcommands.map(infoReply) : setOf([]),
  ];
}

/** Builds a RESP set of simple strings. */
export function statuses(words: readonly string[]): Reply {
  return setOf(words.map(simple));
}

function keySpecReply(keys: KeySpec): Reply {
  const unknown = keys.option === undefined && keys.find !== undefined ? { type: 'unknown', spec: {} } : undefined;
  return withoutAbsent({
    notes: keys.notes,
    flags: statuses(keys.flags),
    begin_search: unknown ?? beginSearch(keys),
    find_keys: unknown ?? findKeys(keys),
  });
}

function beginSearch({ option, countAt, first }: KeySpec): Reply {
  if (option === undefined) return { type: 'index', spec: { index: countAt ?? first } };
  return { type: 'keyword', spec: { keyword: option.word, startfrom: option.from } };
}

function findKeys({ countAt, first, last, step: keystep, limit = 0 }: KeySpec): Reply {
  if (countAt !== undefined) return { type: 'keynum', spec: { keynumidx: 0, firstkey: first - countAt, keystep } };
  // `lastkey` is relative to the first key, unlike the last-key position in `COMMAND INFO`.
  return { type: 'range', spec: { lastkey: last < 0 ? last : last - first, keystep, limit } };
}

/** The reply of `COMMAND DOCS`. A command that is named twice appears twice. */
export function docsReply(commands: readonly Command[]): Reply {
  return new Map(commands.map((command) => [binary(command.fullName), docsOf(command)]));
}

function docsOf({ row, subcommands }: Command): Reply {
  const { deprecated, isForSystem } = row;
  return withoutAbsent({
    summary: row.summary,
    since: row.since,
    group: row.group,
    complexity: row.complexity,
    doc_flags: deprecated || isForSystem ? statuses([deprecated ? 'deprecated' : 'syscmd']) : undefined,
    deprecated_since: deprecated?.since,
    replaced_by: deprecated?.replacedBy,
    arguments: argumentsReply(row.arguments),
    subcommands: subcommands && docsReply(subcommands.all),
  });
}

function argumentsReply(rows: readonly ArgumentRow[] = []): Reply {
  if (rows.length === 0) return undefined;
  return rows.map((row) =>
    withoutAbsent({
      name: row.name,
      type: row.type,
      display_text: row.arguments === undefined ? (row.displayText ?? row.name) : undefined,
      key_spec_index: row.keyPart ?? (row.type === 'key' ? 0 : undefined),
      token: row.token,
      since: row.since,
      deprecated_since: row.deprecatedSince,
      flags: row.flags?.length ? statuses(row.flags) : undefined,
      arguments: argumentsReply(row.arguments),
    }),
  );
}

function withoutAbsent(fields: Fields): Reply {
  return new Map(Object.entries(fields).filter(([, value]) => value !== undefined));
}
