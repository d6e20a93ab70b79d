/**
 * Function libraries in the format of `FUNCTION DUMP` and `FUNCTION RESTORE`.
 *
 * ```
 *   per library: opcode 245 u8 | source code, a string          followed by the footer (payload.ts)
 * ```
 */
import { appendFooter, stripFooter } from './payload.js';
import { MalformedData, RdbReader, TooLong } from './rdb-reader.js';
import { encodeString } from './rdb-writer.js';

const OPCODE = 245;

/** Builds the `FUNCTION DUMP` payload. */
export function dumpLibraries(codes: readonly Buffer[]): Buffer {
  return appendFooter(codes.flatMap((code) => [Buffer.of(OPCODE), ...encodeString(code)]));
}

/** Returns the source code of each library in a payload, or an error message. `bytesMax` limits their total size. */
export function restoredLibraries(payload: Buffer, bytesMax: number): Buffer[] | string {
  const body = stripFooter(payload);
  if (body === undefined) return 'ERR DUMP payload version or checksum are wrong';
  const reader = new RdbReader(body.bytes, bytesMax);
  const codes: Buffer[] = [];
  let bytesLeft = bytesMax;
  try {
    while (reader.at < body.bytes.length) {
      if (reader.byte() !== OPCODE) return 'ERR given type is not a function';
      const code = reader.string();
      bytesLeft -= code.length;
      if (bytesLeft < 0) throw new TooLong();
      codes.push(code);
    }
  } catch (error) {
    if (error instanceof TooLong) return `ERR the total size of all libraries must not exceed ${bytesMax} bytes`;
    if (error instanceof MalformedData) return 'ERR Failed loading library payload';
    throw error;
  }
  return codes;
}
