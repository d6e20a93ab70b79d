/** Names scheduled backups, checks them, and deletes the old ones. */
import { crc64 } from '../../datatypes/rdb/crc64.js';
import { UNFINISHED } from '../import-export/new-file.js';
import type { BackupStore } from './backup-store.js';

const NAME = /^cartwheel-\d{8}T\d{6}\.\d{3}Z\.rdb(?:\.unfinished)?$/;
const CRC_BYTES = 8;
const NO_CRC: Buffer = Buffer.alloc(CRC_BYTES);

/** Names sort by time. */
export function backupName(time: Date): string {
  return `cartwheel-${time.toISOString().replaceAll(/[-:]/g, '')}.rdb`;
}

/** Whether the bytes end with their checksum. Unlike a parser, this needs no memory for large values. */
export async function isIntact(chunks: AsyncIterable<Buffer>): Promise<boolean> {
  let crc = NO_CRC;
  let tail = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([tail, chunk]);
    const length = Math.max(0, bytes.length - CRC_BYTES);
    crc = crc64(bytes, length, crc);
    tail = bytes.subarray(length);
  }
  // The checksum of zeros is zero.
  return crc.equals(tail) && !crc.equals(NO_CRC);
}

/**
 * Returns the files to delete, so that `keep` intact backups remain, starting with `newest`, which the caller has
 * checked. They are the older backups and the leftovers of earlier runs. Backups that are dated after `newest` neither
 * count nor are deleted. Rejects if a backup cannot be read.
 */
export async function surplusFiles(
  store: Pick<BackupStore, 'list' | 'read'>,
  newest: string,
  keep: number,
  onDamaged: (name: string) => void,
): Promise<string[]> {
  const earlier = (await store.list()).filter((name) => NAME.test(name) && name < newest).sort();
  const surplus: string[] = [];
  let kept = 1;
  for (const name of earlier.reverse()) {
    if (kept >= keep || name.endsWith(UNFINISHED)) surplus.push(name);
    else if (await isIntact(store.read(name))) kept++;
    else onDamaged(name);
  }
  return surplus.reverse();
}

/**
 * Deletes as many of the files as it can. A scheduler repeats a run that fails, so this rejects only if it is certain
 * that every backup is still there. The next run deletes the rest.
 */
export async function removeSurplus(
  store: Pick<BackupStore, 'list' | 'remove'>,
  surplus: readonly string[],
  onKept: (name: string, error: unknown) => void,
): Promise<void> {
  let hasFailed = false;
  for (const name of surplus) {
    await store.remove(name).catch((error: unknown) => {
      hasFailed = true;
      onKept(name, error);
    });
  }
  if (!hasFailed) return;
  // A deletion that has failed may still have taken effect.
  const remaining = await store.list().catch((): string[] => []);
  if (surplus.every((name) => name.endsWith(UNFINISHED) || remaining.includes(name)))
    throw new Error('the new backup is complete, but --keep could not be applied');
}
