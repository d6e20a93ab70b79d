/** `cartwheel export`: writes all keys of a running cluster into an RDB file. `cartwheel backup` builds on it. */

import { tmpdir } from 'node:os';
import { messageOf } from '../client/connection-options.js';
import { NodeClient } from '../client/node-client.js';
import { type Loss, RDB_VERSION } from '../datatypes/rdb/rdb-codec.js';
import { KeyExport, type OnLoss } from '../migration/import-export/export-keys.js';
import { ExportWatch } from '../migration/import-export/export-watch.js';
import { KeyReport } from '../migration/import-export/key-report.js';
import { type Fill, writeNewFile } from '../migration/import-export/new-file.js';
import { refuseOtherServer } from '../migration/import-export/other-server.js';
import { ProgressLine } from '../migration/import-export/progress-line.js';
import { creatingCommand } from '../migration/import-export/search-indexes.js';
import { writeStandardOutput } from '../migration/import-export/stream-output.js';
import { unnamedFile } from '../migration/import-export/unnamed-file.js';
import { countText } from '../monitoring/status/format.js';
import { printError } from '../process/print-error.js';
import { type ExportCommand, exportUsage, type FileOptions, readFileOptions, STANDARD_STREAM } from './file-options.js';

/** For each kind of data loss: the message printed per key, and the label of its total. */
const LOSS_TEXTS: Readonly<Record<Loss, readonly [reason: string, label: string]>> = {
  'field-ttls': ['its fields lose their TTLs', 'hashes without their field TTLs (--version 7.4 keeps them)'],
  'released-entries': [
    'entries released by XNACK go to a consumer with an empty name',
    'streams with released entries (--version 8 keeps them)',
  ],
  idempotency: ['it loses its idempotency state', 'streams without their idempotency state (--version 8 keeps it)'],
  array: ['it is an array, and is left out', 'arrays left out (--version 8 keeps them)'],
  siblings: ['Redis loads only the newest of its siblings', 'keys with siblings, of which Redis loads only the newest'],
};

export type Warn = (text: string) => void;

interface Output {
  /** For messages. */
  readonly name: string;
  /** Whether an export that lacks keys is still finished. If not, it fails before its checksum. */
  readonly acceptsIncomplete: boolean;
  /** Receives the summary. */
  readonly messages: NodeJS.WritableStream;
  write<T>(fill: Fill<T>): Promise<T>;
}

/** Returns the exit code: 0 on success, or 1 if the export failed or is incomplete. */
export function runExport(argv: readonly string[]): Promise<number> {
  return runTool(argv, 'export', exportToFile);
}

/** Parses the arguments, and returns the exit code of `run`, or 1 if it rejects. */
export async function runTool(
  argv: readonly string[],
  command: ExportCommand,
  run: (options: FileOptions, warn: Warn) => Promise<number>,
): Promise<number> {
  const warn: Warn = (text) => printError(`cartwheel ${command}`, text);
  const options = readFileOptions(argv, process.env, command);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(exportUsage(command));
    else warn(`${options}\n\n${exportUsage(command).trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  try {
    return await run(options, warn);
  } catch (error) {
    warn(messageOf(error));
    return 1;
  }
}

export function exportToFile(options: FileOptions, warn: Warn): Promise<number> {
  return exportKeys(options, outputOf(options.file), warn);
}

/** Returns the exit code. Rejects if the output was not finished. */
export async function exportKeys(options: FileOptions, output: Output, warn: Warn): Promise<number> {
  const client = await NodeClient.open(options.address, undefined, options.timeoutMs);
  return exportThrough(client, options, output, warn).finally(() => client.close());
}

/** The reader of a pipe does not see the exit code, so an incomplete export must not look complete there. */
function outputOf(file: string): Output {
  return file === STANDARD_STREAM
    ? { name: 'the output', acceptsIncomplete: false, messages: process.stderr, write: writeStandardOutput }
    : { name: file, acceptsIncomplete: true, messages: process.stdout, write: (fill) => writeNewFile(file, fill) };
}

async function exportThrough(client: NodeClient, options: FileOptions, output: Output, warn: Warn): Promise<number> {
  const { command, version, fitsVersion, listsAll } = options;
  const progress = new ProgressLine(process.stderr);
  const report = new KeyReport((line) => {
    progress.end();
    warn(line);
  }, listsAll);
  const losses = new Map<Loss, number>();
  const onLoss: OnLoss = (db, name, loss) => {
    losses.set(loss, (losses.get(loss) ?? 0) + 1);
    // Siblings are not lost in the newest format, which backups use: a restore brings them all back.
    if (loss !== 'siblings' || version < RDB_VERSION.redis88) report.add(db, name, LOSS_TEXTS[loss][0]);
  };
  const watch = await ExportWatch.begin(client);
  const cannotCheck = (text: string): void => {
    if (!output.acceptsIncomplete) throw new Error(text);
    warn(text);
  };
  if (watch.databases.refusal !== undefined) {
    await refuseOtherServer(client, options.address);
    cannotCheck(`search indexes, and a flush or swap during this run, would go unnoticed: ${watch.databases.refusal}`);
  }
  if (watch.sites instanceof Error)
    cannotCheck(`keys that a linked site has yet to send would go unnoticed: ${watch.sites.message}`);
  let ofOtherHomes = 0;
  let isComplete = false;
  const doubts: string[] = [];
  const judge = async ({ indexes }: KeyExport): Promise<void> => {
    // An export is meant for Redis, and a backup for Cartwheel.
    for (const args of command === 'export' ? indexes : [])
      report.add(
        'search index',
        args[0],
        `only Cartwheel loads it from the file. In Redis, run ${creatingCommand(args)}`,
      );
    doubts.push(...(await watch.doubts(output.name)));
    progress.end();
    report.end();
    for (const doubt of doubts) warn(doubt);
    isComplete = report.count === 0 && doubts.length === 0;
    if (!isComplete && !output.acceptsIncomplete)
      throw new Error(
        `${output.name} is incomplete, and was not finished. Only an export to a named file is kept in that case`,
      );
  };
  const summary = await output
    .write(async (write, overwriteStart, truncate) => {
      const keys = new KeyExport(client, write, version, onLoss, fitsVersion ? overwriteStart : undefined);
      keys.truncate = truncate;
      if (truncate === undefined) keys.openSpool = () => unnamedFile(tmpdir());
      keys.onOtherHome = (db, name, reason) => {
        ofOtherHomes++;
        report.add(db, name, `this strict key is left out: ${reason}`);
      };
      keys.onUnreadableIndexes = (reason) => doubts.push(reason);
      keys.beforeChecksum = () => judge(keys);
      await keys.run((done) => progress.show(done, `${countText(keys.written)} keys`));
      return summaryOf(keys, losses, ofOtherHomes, fitsVersion);
    })
    .finally(() => progress.end());
  output.messages.write(summary);
  return isComplete ? 0 : 1;
}

function summaryOf(
  keys: KeyExport,
  losses: ReadonlyMap<Loss, number>,
  ofOtherHomes: number,
  namesRedis: boolean,
): string {
  const lines: string[] = [];
  const add = (label: string, count: number) => lines.push(`${label}: ${countText(count)}`);
  for (const [loss, count] of losses) add(LOSS_TEXTS[loss][1], count);
  if (ofOtherHomes > 0) add('strict keys left out (save them at their home site)', ofOtherHomes);
  if (keys.indexes.length > 0) add('search indexes, which Redis ignores in this file', keys.indexes.length);
  if (keys.forRedis88 > 0) add('arrays and streams for which Redis must be 8.8 or later', keys.forRedis88);
  for (const [{ plural, module }, count] of keys.ofModules)
    add(`${plural}, for which Redis must be 8.0 or later, or have ${module}`, count);
  if (namesRedis && keys.ofModules.size === 0)
    lines.push(`the file loads in Redis ${oldestRedis(keys.neededVersion)} or later`);
  add('keys written', keys.written);
  return `${lines.join('\n')}\n`;
}

function oldestRedis(version: number): string {
  if (version <= RDB_VERSION.redis70) return '7.0';
  return version <= RDB_VERSION.redis74 ? '7.4' : '8.8';
}
