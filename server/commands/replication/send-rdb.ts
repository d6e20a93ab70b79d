/**
 * Streams an RDB file of the entire cluster while generating it. A random EOF mark delimits the file if the client
 * supports that.
 *
 * ```
 *   +FULLRESYNC <id> <offset>       only for PSYNC
 *   $EOF:<mark of 40 characters>    or $<length>, for clients that do not know marks
 *   the file, without a line end
 *   the mark
 * ```
 */

import { randomBytes } from 'node:crypto';
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { type Loss, type ModuleType, RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import { type FileContent, KeyExport } from '../../migration/import-export/export-keys.js';
import { isOnlyCopyDamaged, ONLY_COPY_DAMAGED } from '../../migration/import-export/export-watch.js';
import { unnamedFile } from '../../migration/import-export/unnamed-file.js';
import { keyOf } from '../../migration/to-redis/copy-state.js';
import type { StreamedReply } from '../../migration/to-redis/streamed-reply.js';
import type { InProcessClient } from './in-process-client.js';

const MARK_BYTES = 20;
const READ_BYTES = 128 * 1024;

export interface SentFile {
  /** The databases that have keys. */
  readonly databases: ReadonlySet<number>;
  /** Data that the Redis 7.0 format cannot represent, indexed by `keyOf`. */
  readonly inexact: ReadonlyMap<string, readonly Loss[]>;
  /** The types for which the reader needs a module. */
  readonly moduleTypes: readonly ModuleType[];
  /** Only Cartwheel loads these from the file. */
  readonly indexes: readonly IndexArguments[];
}

export interface DumpOptions {
  /** Text sent before the file. */
  readonly header: string;
  readonly content: FileContent;
  readonly supportsEof: boolean;
}

/**
 * If the length must be sent first, buffers the file in `dir`. Rejects if nodes stay unreachable, keys are damaged, or the client
 * disconnects.
 */
export async function sendDump(
  client: InProcessClient,
  reply: StreamedReply,
  options: DumpOptions,
  dir: string,
): Promise<SentFile> {
  const { header, content, supportsEof } = options;
  const make = async (write: (bytes: Buffer) => Promise<void>): Promise<SentFile> => {
    const inexact = new Map<string, readonly Loss[]>();
    const append = async (bytes: Buffer): Promise<void> => {
      await client.yieldIfDue();
      await write(bytes);
    };
    const keys = new KeyExport(client, append, RDB_VERSION.redis70, (db, name, loss) => {
      const key = keyOf(db, name.toString('latin1'));
      inexact.set(key, [...(inexact.get(key) ?? []), loss]);
    });
    keys.openSpool = () => unnamedFile(dir);
    await keys.run(() => undefined, content);
    if (await isOnlyCopyDamaged(client)) throw new Error(ONLY_COPY_DAMAGED);
    return { databases: keys.databases, inexact, moduleTypes: [...keys.ofModules.keys()], indexes: keys.indexes };
  };
  if (supportsEof) {
    const mark = randomBytes(MARK_BYTES).toString('hex');
    await reply.write(Buffer.from(`${header}$EOF:${mark}\r\n`));
    const sent = await make((bytes) => reply.write(bytes));
    await reply.write(Buffer.from(mark));
    return sent;
  }
  const file = await unnamedFile(dir);
  try {
    const sent = await make((bytes) => file.appendFile(bytes));
    const { size } = await file.stat();
    await reply.write(Buffer.from(`${header}$${size}\r\n`));
    for (let at = 0; at < size;) {
      const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(READ_BYTES), 0, READ_BYTES, at);
      await reply.write(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    return sent;
  } finally {
    await file.close();
  }
}
