/** `cartwheel backup`. With `--into`, it is the job that the systemd timer and the chart's CronJob run. */
import { messageOf } from '../client/connection-options.js';
import { NodeClient } from '../client/node-client.js';
import { withRetries } from '../client/retry.js';
import { type BackupStore, directoryStore } from '../migration/backups/backup-store.js';
import type { BackupEvent } from '../migration/backups/backup-times.js';
import { isRemote, RcloneStore } from '../migration/backups/rclone-store.js';
import { backupName, isIntact, removeSurplus, surplusFiles } from '../migration/backups/retention.js';
import { UNFINISHED } from '../migration/import-export/new-file.js';
import { exportKeys, exportToFile, runTool, type Warn } from './export.js';
import type { FileOptions } from './file-options.js';

/** Like `runExport`, but defaults to the oldest RDB format that preserves all data. */
export function runBackup(argv: readonly string[]): Promise<number> {
  return runTool(argv, 'backup', (options, warn) => (options.addsToStore ? addBackup : exportToFile)(options, warn));
}

/** A backup is complete once it has been read back from the store. Only a run that exits with 0 deletes any. */
async function addBackup(options: FileOptions, warn: Warn): Promise<number> {
  const { file: place, keep } = options;
  const store = isRemote(place) ? new RcloneStore(place) : directoryStore(place);
  const name = backupName(new Date());
  const hasStarted = await report('started', options, warn);
  await exportKeys(
    options,
    { name, acceptsIncomplete: false, messages: process.stdout, write: (fill) => store.write(name, fill) },
    warn,
  );
  await checkStored(store, name);
  process.stdout.write(`stored and read back: ${name}\n`);
  const hasCompleted = await report('completed', options, warn);
  if (!hasStarted || !hasCompleted) {
    if (keep !== undefined) warn('--keep was not applied, because this run has failed');
    return 1;
  }
  if (keep !== undefined) await deleteOld(store, name, keep, warn);
  return 0;
}

/** The fault may lie in the reading, so the file is not deleted. It stays until a later run has succeeded. */
async function checkStored(store: BackupStore, name: string): Promise<void> {
  if (await isIntact(store.read(name))) return;
  const outcome = await store.rename(name, name + UNFINISHED).then(
    () => `now ends in ${UNFINISHED}`,
    (error: unknown) => `cannot be renamed: ${messageOf(error)}`,
  );
  throw new Error(`${name} was damaged when it was read back, and ${outcome}`);
}

/** Once a backup has been deleted, neither a signal nor a closed pipe may fail the run. */
async function deleteOld(store: BackupStore, newest: string, keep: number, warn: Warn): Promise<void> {
  const surplus = await surplusFiles(store, newest, keep, (old) =>
    warn(`${old} is damaged, and does not count for --keep`),
  );
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
  await removeSurplus(store, surplus, (old, error) => warn(`cannot delete ${old}: ${messageOf(error)}`));
}

/**
 * Returns whether the cluster has recorded the event. A refusal does not prevent the backup, which is worth more than
 * its metric.
 */
async function report(event: BackupEvent, { address, timeoutMs }: FileOptions, warn: Warn): Promise<boolean> {
  const client = await NodeClient.open(address, undefined, timeoutMs);
  const reply = await withRetries(() => client.call('DYNAMO', 'BACKUP', event)).finally(() => client.close());
  if (reply instanceof Error) warn(`the cluster has not recorded that the backup ${event}: ${messageOf(reply)}`);
  return !(reply instanceof Error);
}
