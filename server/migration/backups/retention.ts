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
 * Keeps `keep` intact backups, starting with `newest`, which the caller has checked. Deletes the older ones, and the
 * leftovers of earlier runs. Backups that are dated after `newest` neither count nor are deleted.
 */
export async function applyRetention(
  store: Pick<BackupStore, 'list' | 'read' | 'remove'>,
  newest: string,
  keep: number,
  onDamaged: (name: string) => void,
): Promise<void> {
  const earlier = (await store.list()).filter((name) => NAME.test(name) && name < newest).sort();
  let kept = 1;
  for (const name of earlier.reverse()) {
    if (kept >= keep || name.endsWith(UNFINISHED)) await store.remove(name);
    else if (await isIntact(store.read(name))) kept++;
    else onDamaged(name);
  }
}
