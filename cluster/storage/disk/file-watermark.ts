/** A meta row with the position up to which a series of numbered files is no longer needed. Two u48, little-endian. */
export interface FileWatermark {
  readonly file: number;
  /** Position within the file, in rows or bytes depending on the kind of file. */
  readonly upTo: number;
}

const NUMBER_BYTES = 6;

export function encodeFileWatermark({ file, upTo }: FileWatermark): Buffer {
  const bytes = Buffer.alloc(2 * NUMBER_BYTES);
  bytes.writeUIntLE(file, 0, NUMBER_BYTES);
  bytes.writeUIntLE(upTo, NUMBER_BYTES, NUMBER_BYTES);
  return bytes;
}

/** A missing row decodes to a zero watermark, which means that all files are still needed. */
export function decodeFileWatermark(bytes: Buffer | undefined): FileWatermark {
  if (bytes === undefined) return { file: 0, upTo: 0 };
  return { file: bytes.readUIntLE(0, NUMBER_BYTES), upTo: bytes.readUIntLE(NUMBER_BYTES, NUMBER_BYTES) };
}
