import { constants } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { memoryAllowed } from '../../config/cache-bytes.js';
import type { FileEntry, FileParser } from '../../datatypes/rdb/file-parser.js';
import { ProgressLine } from './progress-line.js';

/** With larger chunks, parsed keys would survive young-generation GC and have to be copied. */
const CHUNK_BYTES = 64 * 1024;

/**
 * Passes the entries of an RDB file to `take` in order, and shows the progress with `status`. Rejects with
 * `UnreadableFile` if the file is corrupt.
 */
export async function readEntries(
  file: string,
  parser: FileParser,
  take: (entry: FileEntry) => Promise<void> | void,
  status: () => string,
): Promise<void> {
  const stats = await stat(file);
  if (stats.isDirectory()) throw new Error(`${file} is a directory, not an RDB file`);
  const { size } = stats;
  parser.valueBytesMax = Math.max(parser.valueBytesMax, Math.min(constants.MAX_LENGTH / 2, memoryAllowed() / 4));
  const progress = new ProgressLine(process.stderr);
  let read = 0;
  try {
    for await (const chunk of createReadStream(file, { highWaterMark: CHUNK_BYTES })) {
      for (const entry of parser.push(chunk)) await take(entry);
      read += chunk.length;
      // A pipe has no size.
      progress.show(size === 0 ? 0 : read / size, status());
    }
    for (const entry of parser.flush()) await take(entry);
    parser.end();
  } finally {
    progress.end();
  }
}
