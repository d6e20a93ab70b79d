/** The sources from which an RDB file is read: a file, a pipe, or standard input. */
import { createReadStream } from 'node:fs';
import { type FileHandle, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { unnamedFile } from './unnamed-file.js';

/** With larger chunks, parsed keys would survive young-generation GC and have to be copied. */
const CHUNK_BYTES = 64 * 1024;

export interface RdbInput {
  /** For messages. */
  readonly name: string;
  /** 0 if unknown, as for a pipe. */
  readonly sizeBytes: number;
  /** Set for a pipe, also if it has been copied. */
  readonly isPipe?: boolean;
  read(): AsyncIterable<Buffer>;
}

/** Standard input may be a socket, which cannot be opened by these names. */
const STANDARD_INPUT_PATHS = ['/dev/stdin', '/dev/fd/0'];

/** Anything but a regular file can be read only once. */
export async function fileInput(path: string): Promise<RdbInput> {
  if (STANDARD_INPUT_PATHS.includes(path)) return standardInput();
  const stats = await stat(path);
  if (stats.isDirectory()) throw new Error(`${path} is a directory, not an RDB file`);
  const isPipe = !stats.isFile();
  // On macOS, all who open /dev/fd/N share one position.
  const options = { highWaterMark: CHUNK_BYTES, ...(!isPipe && { start: 0 }) };
  return { name: path, sizeBytes: isPipe ? 0 : stats.size, isPipe, read: () => createReadStream(path, options) };
}

/** Can be read only once. */
export function standardInput(): RdbInput {
  if (process.stdin.isTTY) throw new Error('standard input is a terminal: redirect it, or name a file');
  return { name: 'standard input', sizeBytes: 0, isPipe: true, read: () => process.stdin };
}

/** Copies a pipe to a temporary file, so that it can be read repeatedly. The file lasts until the process exits. */
export async function rereadable(input: RdbInput): Promise<RdbInput> {
  const { name, isPipe, read } = input;
  if (!isPipe) return input;
  try {
    const file = await unnamedFile(tmpdir());
    for await (const chunk of read()) await file.appendFile(chunk);
    return { name, sizeBytes: (await file.stat()).size, isPipe, read: () => chunksOf(file) };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new Error(`cannot copy ${name} to ${tmpdir()} (set TMPDIR to change that): ${reason}. Nothing was written`);
  }
}

async function* chunksOf(file: FileHandle): AsyncGenerator<Buffer> {
  for (let position = 0; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
