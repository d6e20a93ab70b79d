import { createWriteStream, fstatSync, fsyncSync } from 'node:fs';
import type { Writable } from 'node:stream';
import type { WriteBytes } from './new-file.js';

/** Each write resolves once the stream has passed the bytes on, so a slow reader slows the writer down. */
export function writerTo(stream: Writable, name: string): WriteBytes {
  // The callback of the write receives the same error.
  stream.on('error', () => undefined);
  return (bytes) =>
    new Promise((resolve, reject) => {
      stream.write(bytes, (error) =>
        error ? reject(new Error(`cannot write to ${name}: ${error.message}`)) : resolve(),
      );
    });
}

/** Passes what `fill` writes to standard output, and syncs that if it is a file. */
export async function writeStandardOutput<T>(fill: (write: WriteBytes) => Promise<T>): Promise<T> {
  const { fd, isTTY } = process.stdout;
  if (isTTY) throw new Error('standard output is a terminal: redirect it, or name a file');
  const isFile = fstatSync(fd).isFile();
  // `process.stdout` ignores a short write to a file.
  const stream = isFile ? createWriteStream('', { fd, autoClose: false }) : process.stdout;
  const result = await fill(writerTo(stream, 'standard output'));
  if (isFile) fsyncSync(fd);
  return result;
}
