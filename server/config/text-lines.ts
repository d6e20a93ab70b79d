/**
 * Handles byte-order marks, line endings and encodings of config files. Option text is held as latin1 (one character
 * per byte) to be binary-safe, as in Redis.
 */

const BYTE_ORDER_MARK = '\xef\xbb\xbf';
const LINE_END = /\r\n|\n|\r/;
const UTF_16_MARK = /^(?:\xff\xfe|\xfe\xff)/;

export interface TextLines {
  /** A byte-order mark, or ''. */
  readonly bom: string;
  readonly lines: readonly string[];
  /** The file's line terminator. */
  readonly lineEnd: string;
}

/** Splits a file into lines. Also returns its byte-order mark and line ending, so that a rewrite can preserve them. */
export function textLines(content: string): TextLines {
  const bom = content.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK : '';
  const lineEnd = LINE_END.exec(content)?.[0] ?? '\n';
  return { bom, lines: content.slice(bom.length).split(LINE_END), lineEnd };
}

/** Returns an error message if the file looks like UTF-16, otherwise undefined. */
export function encodingError(content: string): string | undefined {
  if (UTF_16_MARK.test(content)) return 'it is in UTF-16: save it as UTF-8';
  return content.includes('\0') ? 'it holds NUL bytes, as UTF-16 does: save it as UTF-8' : undefined;
}

/** Encodes text as UTF-8 and returns the bytes as a latin1 string. */
export function bytesOf(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1');
}

/** Decodes a latin1 byte string as UTF-8, for messages and file names. */
export function decodeUtf8(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}
