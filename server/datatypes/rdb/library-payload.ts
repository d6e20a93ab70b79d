/**
 * Libraries of functions in the format of `FUNCTION DUMP` and `FUNCTION RESTORE`.
 *
 * ```
 *   for each library: opcode u8: 245 | its code, a string          then the footer, as payload.ts draws them
 * ```
 */
import { sealed, unsealed } from './payload.js';
import { MalformedData, RdbReader, TooLong } from './rdb-reader.js';
import { encodeString } from './rdb-writer.js';

const OPCODE = 245;

/** The payload that `FUNCTION DUMP` answers. */
export function dumpLibraries(codes: readonly Buffer[]): Buffer {
  return sealed(codes.flatMap((code) => [Buffer.of(OPCODE), ...encodeString(code)]));
}

/** The codes of a payload, which together have at most `bytesMax` bytes. A text is the error. */
export function restoredLibraries(payload: Buffer, bytesMax: number): Buffer[] | string {
  const body = unsealed(payload);
  if (body === undefined) return 'ERR DUMP payload version or checksum are wrong';
  const reader = new RdbReader(body.bytes, bytesMax);
  const codes: Buffer[] = [];
  let room = bytesMax;
  try {
    while (reader.at < body.bytes.length) {
      if (reader.byte() !== OPCODE) return 'ERR given type is not a function';
      const code = reader.string();
      room -= code.length;
      if (room < 0) throw new TooLong();
      codes.push(code);
    }
  } catch (error) {
    if (error instanceof TooLong) return `ERR all libraries together may have ${bytesMax} bytes`;
    if (error instanceof MalformedData) return 'ERR Failed loading library payload';
    throw error;
  }
  return codes;
}
