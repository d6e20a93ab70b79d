/**
 * Applies the source's search indexes, and the commands that change them. Each change is idempotent, because every
 * master of a Redis Cluster sends it, and a resumed copy may repeat it. What fails is left behind.
 */

import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import {
  type Call,
  createIndex,
  definitionOf,
  dropIndex,
  listIndexes,
  readIndexes,
} from '../import-export/search-indexes.js';
import { CopyNeeded } from './errors.js';
import type { ClusterTarget } from './target.js';

/** `FT.SUGADD` and `FT.SUGDEL` write keys, and are treated like any command on a module's key. */
const SEARCH_COMMAND = /^_?ft\.(?!sug)/;
/** RediSearch replicates under internal names, such as `FT._CREATEIFNX` and `_FT._DROPINDEXIFX`. */
const DECORATION = /^_?ft\._?|ifn?x$/g;

/** `name` is in lower case. */
export function isSearchCommand(name: string): boolean {
  return SEARCH_COMMAND.test(name);
}

/** Call only inside `target.exclusively`. */
export async function copyIndex(target: ClusterTarget, args: IndexArguments): Promise<void> {
  const outcome = await createIndex(callOf(target), args, true);
  target.leftBehind.removeIndex(args[0]);
  if (outcome instanceof Error) target.leftBehind.addIndex(args[0], outcome.message);
}

export async function dropCopiedIndex(target: ClusterTarget, name: Buffer): Promise<void> {
  const error = await dropIndex(callOf(target), name);
  target.leftBehind.removeIndex(name);
  if (error !== undefined) target.leftBehind.addIndex(name, `it could not be dropped: ${error.message}`);
}

/** `command` is in lower case. Rejects with `CopyNeeded`. */
export function applySearchCommand(
  target: ClusterTarget,
  command: string,
  args: readonly Buffer[],
  db: number,
): Promise<void> {
  const verb = command.replaceAll(DECORATION, '');
  return target.exclusively(async () => {
    // A master that gets a slot receives the indexes of the others, which are copied already.
    if (verb === 'restore') return;
    if (args.length === 0 || db !== 0) target.leftBehind.addCommand(command);
    else if (verb === 'create') await copyIndex(target, args);
    else if (verb === 'alter') await addFields(target, args);
    else if (verb === 'drop' || verb === 'dropindex') await drop(target, verb, args);
    else target.leftBehind.addCommand(command);
  });
}

/** Names the indexes that the snapshot has not defined in a known form. `source` runs a command at the source. */
export async function noteMissingIndexes(target: ClusterTarget, source: Call): Promise<void> {
  // The snapshot has reported them already, so a failure only loses their names.
  const listed = await listIndexes(source).catch(() => undefined);
  if (listed === undefined || listed.names.length === 0) return;
  await target.exclusively(async () => {
    const copied = (await clusterIndexes(target)).map(([name]) => name);
    target.leftBehind.addMissingIndexes(listed, copied);
  });
}

/** None, if the user may not read them. */
export async function clusterIndexes(target: ClusterTarget): Promise<readonly IndexArguments[]> {
  const indexes = await readIndexes(callOf(target));
  return indexes instanceof Error ? [] : indexes;
}

/** `name [SKIPINITIALSCAN] SCHEMA ADD field …`. Cartwheel has no such command, so the index is created again. */
async function addFields(target: ClusterTarget, [name, ...words]: readonly Buffer[]): Promise<void> {
  const fields = words.slice(words.findIndex((word) => keywordOf(word) === 'ADD') + 1);
  const before = (await clusterIndexes(target)).find(([each]) => each.equals(name));
  if (before === undefined) return target.leftBehind.addIndex(name, 'it was altered, and the cluster lacks it');
  const known = definitionOf(before);
  const added = (keywordOf(fields[1]) === 'AS' ? fields[2] : fields[0])?.toString('latin1');
  if (!(known instanceof Error) && known.fields.some((field) => field.name === added)) return;
  // Without the new fields, the old index would answer some queries wrongly.
  const error = await dropIndex(callOf(target), name);
  if (error === undefined) await copyIndex(target, [...before, ...fields]);
  else target.leftBehind.addIndex(name, `it could not be altered: ${error.message}`);
}

async function drop(target: ClusterTarget, verb: string, [name, option]: readonly Buffer[]): Promise<void> {
  // Current releases send the deletions, followed by `_FORCEKEEPDOCS`. Earlier ones leave them to the replica.
  const deletesKeys = verb === 'drop' ? !keywordOf(option).endsWith('KEEPDOCS') : keywordOf(option) === 'DD';
  if (deletesKeys) throw new CopyNeeded('the source dropped an index together with its keys');
  await dropCopiedIndex(target, name);
}

function callOf(target: ClusterTarget): Call {
  return (...words) => target.call(0, ...words);
}

function keywordOf(word: Buffer | undefined): string {
  return word?.toString('latin1').toUpperCase() ?? '';
}
