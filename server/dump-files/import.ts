/** `cartwheel import`: writes the keys of an RDB file of Redis into a running cluster. */

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { complain } from '../complain.js';
import { type FileEntry, FileParser, UnreadableFile } from '../rdb/file-parser.js';
import { countText } from '../status/amounts.js';
import { messageOf } from '../status/connection-options.js';
import { type FileOptions, IMPORT_USAGE, readFileOptions } from './file-options.js';
import { type ImportCounts, KeyImport } from './import-keys.js';
import { NodeClient } from './node-client.js';
import { ProgressLine } from './progress-line.js';

/** The keys of a longer one would outlive the young generation of the heap, and be copied. */
const CHUNK_BYTES = 64 * 1024;
/** After so many keys of a chunk the progress may be shown: to write the numbers takes longer than a short key. */
const SHOWN_EVERY = 500;

/** What each count means to people, as they come. */
const COUNT_TEXTS: readonly (readonly [name: keyof ImportCounts, text: string])[] = [
  ['written', 'keys written'],
  ['libraries', 'libraries of functions loaded'],
  ['librariesKept', 'libraries of functions that were there already and stay (--replace overwrites them)'],
  ['kept', 'keys that were there already and stay (--replace overwrites them)'],
  ['expired', 'keys that have expired since'],
  ['ofModules', 'values of modules left out'],
  ['refused', 'keys refused'],
  ['librariesRefused', 'libraries of functions refused'],
];

/** Returns the exit code: 0, or 1 if something is missing. */
export async function runImport(argv: readonly string[]): Promise<number> {
  const options = readFileOptions(argv, process.env, true);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(IMPORT_USAGE);
    else complain('cartwheel import', `${options}\n\n${IMPORT_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  let client: NodeClient | undefined;
  try {
    const { size } = await stat(options.file);
    if (options.checksOnly || !options.takesDamaged) {
      const { keys, libraries } = await check(options.file, size);
      if (options.checksOnly) {
        process.stdout.write(`libraries of functions: ${countText(libraries)}\nkeys: ${countText(keys)}\n`);
        return 0;
      }
    }
    client = await NodeClient.open(options.address);
    return await importFile(options, size, client);
  } catch (error) {
    complain('cartwheel import', messageOf(error));
    return 1;
  } finally {
    client?.close();
  }
}

/** Reads the whole file, and counts what is in it. Rejects if it is damaged. */
async function check(file: string, size: number): Promise<{ readonly keys: number; readonly libraries: number }> {
  const parser = new FileParser(true);
  const progress = new ProgressLine(process.stderr);
  const counts = { keys: 0, libraries: 0 };
  const count = (entries: readonly FileEntry[]): void => {
    for (const { kind } of entries) counts[kind === 'library' ? 'libraries' : 'keys']++;
  };
  let read = 0;
  try {
    for await (const chunk of createReadStream(file, { highWaterMark: CHUNK_BYTES })) {
      count(parser.push(chunk));
      read += chunk.length;
      progress.show(read / size, 'checked');
    }
    count(parser.last());
    parser.end();
    return { ...counts, keys: counts.keys + parser.counted };
  } catch (error) {
    if (!(error instanceof UnreadableFile)) throw error;
    throw new Error(`${file}: ${error.message}. Nothing was written (--damaged imports what stands before the damage)`);
  } finally {
    progress.end();
  }
}

async function importFile({ file, replaces }: FileOptions, size: number, client: NodeClient): Promise<number> {
  const keys = new KeyImport(client, replaces);
  const parser = new FileParser();
  const progress = new ProgressLine(process.stderr);
  let read = 0;
  let failure: unknown;
  try {
    const take = async (entries: readonly FileEntry[], bytes: number): Promise<void> => {
      for (let at = 0; at < entries.length; at++) {
        await keys.take(entries[at]);
        if (at % SHOWN_EVERY > 0) continue;
        const { written, kept } = keys.counts;
        progress.show((read + (bytes * at) / entries.length) / size, `${countText(written + kept)} keys`);
      }
      read += bytes;
    };
    for await (const chunk of createReadStream(file, { highWaterMark: CHUNK_BYTES })) {
      await take(parser.push(chunk), chunk.length);
    }
    await take(parser.last(), 0);
    parser.end();
  } catch (error) {
    failure = error;
  }
  // What stands before damage in the file is written.
  await keys.end().catch((error: unknown) => {
    failure ??= error;
  });
  progress.end();
  for (const [name, text] of COUNT_TEXTS) {
    if (keys.counts[name] > 0 || name === 'written') process.stdout.write(`${text}: ${countText(keys.counts[name])}\n`);
  }
  for (const example of keys.examples) complain('cartwheel import', example);
  if (failure !== undefined) complain('cartwheel import', `${file}: ${messageOf(failure)}`);
  return failure === undefined && keys.isComplete ? 0 : 1;
}
