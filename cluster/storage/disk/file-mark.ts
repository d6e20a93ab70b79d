/** A row of kind meta that says up to which place numbered files are no longer needed. Two u48, little-endian. */
export interface FileMark {
  readonly file: number;
  /** Rows or bytes, depending on the kind of file. */
  readonly upTo: number;
}

const NUMBER_BYTES = 6;

export function markBytes({ file, upTo }: FileMark): Buffer {
  const bytes = Buffer.alloc(2 * NUMBER_BYTES);
  bytes.writeUIntLE(file, 0, NUMBER_BYTES);
  bytes.writeUIntLE(upTo, NUMBER_BYTES, NUMBER_BYTES);
  return bytes;
}

/** Without a row, all files are needed. */
export function readMark(bytes: Buffer | undefined): FileMark {
  if (bytes === undefined) return { file: 0, upTo: 0 };
  return { file: bytes.readUIntLE(0, NUMBER_BYTES), upTo: bytes.readUIntLE(NUMBER_BYTES, NUMBER_BYTES) };
}
