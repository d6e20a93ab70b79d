/**
 * A dump file of the whole cluster, made while it is sent.
 *
 * ```
 *   +FULLRESYNC <id> <offset>       only for PSYNC
 *   $EOF:<mark of 40 characters>    or $<length>, for clients that do not know marks
 *   the file, without a line end
 *   the mark
 * ```
 */
import { randomBytes } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Loss, RDB_VERSION } from '../../datatypes/rdb/versioned-payload.js';
import { type FileContent, KeyExport } from '../../migration/import-export/export-keys.js';
import { keyOf } from '../../migration/to-redis/copy-book.js';
import type { LongReply } from '../../migration/to-redis/long-reply.js';
import type { InnerClient } from './inner-client.js';

const MARK_BYTES = 20;
const READ_BYTES = 128 * 1024;

export interface SentFile {
  /** The databases that have keys. */
  readonly databases: ReadonlySet<number>;
  /** What the format of Redis 7.0 lacks, by key as `keyOf` names it. */
  readonly inexact: ReadonlyMap<string, readonly Loss[]>;
}

export interface DumpOptions {
  /** Precedes the file. */
  readonly head: string;
  readonly content: FileContent;
  readonly knowsMarks: boolean;
}

/**
 * `folder`: for a temporary file, if the length must be sent first. Rejects if nodes stay unreachable, or the client has gone.
 */
export async function sendDump(
  client: InnerClient,
  reply: LongReply,
  options: DumpOptions,
  folder: string,
): Promise<SentFile> {
  const { head, content, knowsMarks } = options;
  const make = async (write: (bytes: Buffer) => Promise<void>): Promise<SentFile> => {
    const inexact = new Map<string, readonly Loss[]>();
    const append = async (bytes: Buffer): Promise<void> => {
      await client.giveWay();
      await write(bytes);
    };
    const keys = new KeyExport(client, append, RDB_VERSION.redis70, (db, name, loss) => {
      const key = keyOf(db, name.toString('latin1'));
      inexact.set(key, [...(inexact.get(key) ?? []), loss]);
    });
    await keys.run(() => undefined, content);
    return { databases: keys.databases, inexact };
  };
  if (knowsMarks) {
    const mark = randomBytes(MARK_BYTES).toString('hex');
    await reply.write(Buffer.from(`${head}$EOF:${mark}\r\n`));
    const sent = await make((bytes) => reply.write(bytes));
    await reply.write(Buffer.from(mark));
    return sent;
  }
  const file = await unnamedFile(folder);
  try {
    const sent = await make((bytes) => file.appendFile(bytes));
    const { size } = await file.stat();
    await reply.write(Buffer.from(`${head}$${size}\r\n`));
    for (let at = 0; at < size; ) {
      const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(READ_BYTES), 0, READ_BYTES, at);
      await reply.write(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    return sent;
  } finally {
    await file.close();
  }
}

/** It is gone with this process, however that ends. */
async function unnamedFile(folder: string): Promise<FileHandle> {
  const path = join(folder, `sync-${randomBytes(MARK_BYTES).toString('hex')}.unfinished`);
  const file = await open(path, 'wx+', 0o600);
  await rm(path);
  return file;
}
