/**
 * Bytes as people read and type them. Bytes are strings with one char each. UTF-8 is shown as its text; what can't be seen, or changes how
 * other text looks, is written as in `redis-cli`: `\x00`, `\n`. The page imports this file.
 */

/** Controls, marks of direction, and what is no character. Joiners stay: emoji and some scripts need them. */
const HIDDEN = /(?![\u200c\u200d])[\p{C}\p{Zl}\p{Zp}]/u;
/** One character of UTF-8 if it is well formed, or else one byte. */
const PIECE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -[\]-~]/g;
const NAMED: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t' };
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** On one line. `unescaped` gives the same bytes back. */
export function escaped(bytes: string): string {
  return bytes.replaceAll(PIECE, (piece) => {
    const char = decoded(piece);
    if (char !== undefined && char !== '\\' && !HIDDEN.test(char)) return char;
    return NAMED[piece] ?? [...piece].map((byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');
  });
}

/** A backslash that begins no escape stands for itself. */
export function unescaped(text: string): string {
  return bytesOfText(text).replaceAll(/\\(?:x([\da-f]{2})|[\\nrt])/gi, (whole, hex: string | undefined) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    return Object.keys(NAMED).find((byte) => NAMED[byte] === whole) ?? whole;
  });
}

/** The text, if the bytes are one that needs no escapes in a box of several lines. */
export function plainText(bytes: string): string | undefined {
  const text = decoded(bytes);
  return text === undefined || HIDDEN.test(text.replaceAll(/[\n\t]/g, '')) ? undefined : text;
}

export function bytesOfText(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

function decoded(bytes: string): string | undefined {
  try {
    return UTF8.decode(Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)));
  } catch {
    return undefined;
  }
}
