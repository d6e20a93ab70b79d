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
import { type FileContent, KeyExport } from '../dump-files/export-keys.js';
import type { InnerClient } from './inner-client.js';
import type { LongReply } from './long-reply.js';

const MARK_BYTES = 20;
const READ_BYTES = 128 * 1024;

export type SentFile = Pick<KeyExport, 'databases' | 'arrays'>;

export interface DumpWish {
  /** Stands before the file. */
  readonly head: string;
  readonly content: FileContent;
  readonly knowsMarks: boolean;
}

/**
 * Resolves to the databases that have keys, and how many arrays the file lacks. `folder`: for a file whose length has to be told first. Rejects if nodes can't be
 * reached for long, or the client has gone.
 */
export async function sendDump(
  client: InnerClient,
  reply: LongReply,
  wish: DumpWish,
  folder: string,
): Promise<SentFile> {
  const { head, content, knowsMarks } = wish;
  const make = async (write: (bytes: Buffer) => Promise<void>): Promise<SentFile> => {
    const keys = new KeyExport(client, async (bytes) => {
      await client.giveWay();
      await write(bytes);
    });
    await keys.run(() => undefined, content);
    return keys;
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
