import { constants } from 'node:buffer';
import { memoryAllowed } from '../../config/cache-bytes.js';
import type { FileEntry, FileParser } from '../../datatypes/rdb/file-parser.js';
import { ProgressLine } from './progress-line.js';
import type { RdbInput } from './rdb-input.js';

/**
 * Passes the entries of an RDB file to `take` in order, and shows the progress with `status`, if any. Rejects with
 * `UnreadableFile` if the file is corrupt.
 */
export async function readEntries(
  input: RdbInput,
  parser: FileParser,
  take: (entry: FileEntry) => Promise<void> | void,
  status?: () => string,
): Promise<void> {
  parser.valueBytesMax = Math.max(parser.valueBytesMax, Math.min(constants.MAX_LENGTH / 2, memoryAllowed() / 4));
  const progress = new ProgressLine(process.stderr);
  let read = 0;
  try {
    for await (const chunk of input.read()) {
      for (const entry of parser.push(chunk)) await take(entry);
      read += chunk.length;
      if (status) progress.show(input.sizeBytes === 0 ? 0 : read / input.sizeBytes, status());
    }
    for (const entry of parser.flush()) await take(entry);
    parser.end();
  } finally {
    if (status) progress.end();
  }
}
