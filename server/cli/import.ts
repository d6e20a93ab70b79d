/** `cartwheel import` and `cartwheel restore`: write the keys of an RDB file into a running cluster. */

import { readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf } from '../client/connection-options.js';
import { NodeClient } from '../client/node-client.js';
import { type FileEntry, FileParser, UnreadableFile } from '../datatypes/rdb/file-parser.js';
import { DatabaseWatch } from '../migration/import-export/database-watch.js';
import { type ImportCounts, KeyImport, nameOf } from '../migration/import-export/import-keys.js';
import { KeyReport } from '../migration/import-export/key-report.js';
import { SKIP_ADVICE } from '../migration/import-export/left-behind.js';
import { findMissing, mayEvict } from '../migration/import-export/missing-keys.js';
import { fileInput, type RdbInput, rereadable, standardInput } from '../migration/import-export/rdb-input.js';
import { readEntries } from '../migration/import-export/read-file.js';
import { definitionOf } from '../migration/import-export/search-indexes.js';
import { countText } from '../monitoring/status/format.js';
import { printError } from '../process/print-error.js';
import { type FileOptions, type ImportCommand, importUsage, readFileOptions, STANDARD_STREAM } from './file-options.js';

/** The labels of the counts, in the order in which they are printed. */
const COUNT_TEXTS: readonly (readonly [name: keyof ImportCounts, text: string])[] = [
  ['written', 'keys written'],
  ['libraries', 'function libraries loaded'],
  ['librariesKept', 'function libraries that were there already, with the same code'],
  ['indexes', 'search indexes created'],
  ['indexesKept', 'search indexes that were there already, with the same definition'],
  ['kept', 'keys that were there already, with the same value'],
  ['expired', 'keys that have expired since'],
  ['differing', 'keys that differ from the file and stay (--replace overwrites them)'],
  ['librariesDiffering', 'function libraries that differ from the file and stay (--replace overwrites them)'],
  ['indexesDiffering', 'search indexes that differ from the file and stay (--replace overwrites them)'],
  ['indexesLeft', 'search indexes left behind'],
  ['ofModules', 'module values left out'],
  ['refused', 'keys refused'],
  ['librariesRefused', 'function libraries refused'],
];

type Warn = (text: string) => void;

const print = (label: string, count: number): void => void process.stdout.write(`${label}: ${countText(count)}\n`);

/**
 * Returns the exit code: 0 if every key of the file is in the cluster with the same value and nothing is left behind,
 * otherwise 1.
 */
export async function runImport(argv: readonly string[], command: ImportCommand = 'import'): Promise<number> {
  const warn: Warn = (text) => printError(`cartwheel ${command}`, text);
  const options = readFileOptions(argv, process.env, command);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(importUsage(command));
    else warn(`${options}\n\n${importUsage(command).trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  let client: NodeClient | undefined;
  try {
    const input = await openInput(options);
    if (options.checksOnly || !options.allowsDamaged) await check(input, options, warn);
    if (options.checksOnly) return 0;
    client = await NodeClient.open(options.address, undefined, options.timeoutMs);
    return await importFile(input, options, client, warn);
  } catch (error) {
    warn(messageOf(error));
    return 1;
  } finally {
    client?.close();
  }
}

/** The same as `runImport`, under the name that goes with `backup`. */
export function runRestore(argv: readonly string[]): Promise<number> {
  return runImport(argv, 'restore');
}

/** An import reads its input more than once, because it writes nothing until the checksum has been verified. */
async function openInput({ file, checksOnly }: FileOptions): Promise<RdbInput> {
  const input = file === STANDARD_STREAM ? standardInput() : await fileInput(file);
  return checksOnly ? input : rereadable(input);
}

/** Reads the whole file, and rejects if it is damaged. With `--check` it prints what the file holds. */
async function check(input: RdbInput, { checksOnly, listsAll }: FileOptions, warn: Warn): Promise<void> {
  const parser = new FileParser(true);
  const counts = { key: 0, module: 0, library: 0, index: 0 };
  const report = new KeyReport(warn, listsAll);
  const count = (entry: FileEntry): void => {
    counts[entry.kind]++;
    const definition = checksOnly && entry.kind === 'index' && definitionOf(entry.args);
    if (definition instanceof Error) report.add('search index', nameOf(entry), definition.message);
    if (checksOnly && entry.kind === 'module') report.add(entry.db, entry.name, `its type is ${entry.typeName}`);
  };
  try {
    await readEntries(input, parser, count, () => 'checked');
  } catch (error) {
    if (!(error instanceof UnreadableFile)) throw error;
    const hint =
      parser.counted > 0 || Object.values(counts).some(Boolean) ? ' (--damaged loads the readable part)' : '';
    throw new Error(`${input.name}: ${error.message}. Nothing was written${hint}`);
  }
  if (!checksOnly) return;
  report.end();
  warnAbout(input.name, parser, warn);
  print('function libraries', counts.library);
  if (counts.index > 0) print('search indexes', counts.index);
  print('keys', counts.key + counts.module + parser.counted);
}

/** Prints warnings about a fully parsed file. */
function warnAbout(file: string, { isVerified, isAofBase, moduleData }: FileParser, warn: Warn): void {
  for (const description of moduleData) warn(`left behind: ${description}`);
  if (!isVerified) warn(`${file} has no checksum, so damage inside its keys and values can not be detected`);
  if (isAofBase)
    warn(`${file} is the base of an append-only directory, and lacks the later writes in the .incr.aof files`);
}

/** Returns the non-empty `.incr.aof` files next to an AOF base file, which hold later writes. */
async function laterWrites(baseFile: string): Promise<string[]> {
  const directory = dirname(baseFile);
  const names = (await readdir(directory)).filter((name) => name.endsWith('.incr.aof'));
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
  return names.filter((_, index) => sizes[index] > 0);
}

async function importFile(input: RdbInput, options: FileOptions, client: NodeClient, warn: Warn): Promise<number> {
  const { command, file, replaces, listsAll, skipsModules } = options;
  const report = new KeyReport(warn, listsAll);
  const keys = new KeyImport(client, replaces);
  keys.onRefused = (entry, reason) =>
    report.add('db' in entry ? entry.db : entry.kind === 'index' ? 'search index' : 'library', nameOf(entry), reason);
  const { counts } = keys;
  const parser = new FileParser();
  const watch = await DatabaseWatch.begin(client);
  const failures: unknown[] = [];
  const fail = (error: unknown): void => void failures.push(error);
  const status = (): string => `${countText(counts.written + counts.kept)} keys`;
  await readEntries(input, parser, (entry) => keys.take(entry), status).catch(fail);
  // Entries that were read before a failure are still written.
  await keys.end().catch(fail);
  for (const [name, text] of COUNT_TEXTS) if (counts[name] > 0 || name === 'written') print(text, counts[name]);
  if (failures.length > 0) {
    report.end();
    warn(`${input.name}: ${failureText(failures[0], parser, command)}`);
    return 1;
  }
  warnAbout(input.name, parser, warn);
  const later = parser.isAofBase && !input.isPipe ? await laterWrites(file) : [];
  if (later.length > 0)
    warn(`not loaded: ${later.join(', ')}. Load the directory in redis-server, run SAVE, and ${command} that dump`);
  const change = await watch.change();
  if (change !== undefined) warn(`${change} during the ${command}: run it again`);
  if (change !== undefined || watch.refusal !== undefined || (await mayEvict(client))) {
    let missing = 0;
    await findMissing(input, client, ({ db, name }) => {
      missing++;
      report.add(db, name, `it is missing after the ${command}`);
    });
    if (missing > 0) print(`keys missing after the ${command} (refused, evicted at maxmemory, or deleted)`, missing);
  }
  report.end();
  if (keys.usedDatabases.length > 0) {
    const databases = keys.usedDatabases.map((db) => `db${db}`).join(', ');
    process.stdout.write(`databases that were not empty (keys not in the file were kept): ${databases}\n`);
  }
  const skippable = counts.ofModules + counts.indexesLeft;
  const failsForModules = !skipsModules && skippable + parser.moduleData.size > 0;
  if (failsForModules) warn(SKIP_ADVICE);
  // Through a pipe, a base file comes without its directory, so later writes cannot be ruled out.
  const lacksWrites = later.length > 0 || (parser.isAofBase && input.isPipe === true);
  const isComplete = report.count === skippable && change === undefined && !lacksWrites;
  return isComplete && !failsForModules ? 0 : 1;
}

function failureText(error: unknown, { isVerified }: FileParser, command: string): string {
  if (!(error instanceof UnreadableFile))
    return `${messageOf(error)}. The ${command} is incomplete: run it again to resume`;
  if (isVerified) return `${error.message}. Only the RDB part was loaded`;
  return `${error.message}. Keys and values that were written may be damaged too: no checksum confirms them`;
}
