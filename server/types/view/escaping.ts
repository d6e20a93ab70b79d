/**
 * Converts between latin1 byte strings and editable text. Valid UTF-8 is shown as text. Invisible and formatting
 * characters are escaped as in `redis-cli`: `\x00`, `\n`. Also used by the browser code.
 */

/**
 * Control characters, direction marks and non-characters. Zero-width joiners are exempt because emoji and some scripts
 * need them.
 */
const HIDDEN = /(?![\u200c\u200d])[\p{C}\p{Zl}\p{Zp}]/u;
/** Matches one multi-byte UTF-8 sequence, or a single byte that needs escaping. */
const PIECE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -[\]-~]/g;
const NAMED: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t' };
const ESCAPE = /\\(?:x([\da-f]{2})|[\\nrt])/gi;
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Escapes bytes as a single line of text. `unescaped` is the inverse. */
export function escaped(bytes: string): string {
  return bytes.replaceAll(PIECE, (piece) => {
    const char = decoded(piece);
    if (char !== undefined && char !== '\\' && !HIDDEN.test(char)) return char;
    return NAMED[piece] ?? [...piece].map((byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');
  });
}

/** Converts escaped text to bytes. A backslash that starts no valid escape is kept literally. */
export function unescaped(text: string): string {
  return bytesOfText(text).replaceAll(ESCAPE, (match, hex: string | undefined) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    return Object.keys(NAMED).find((byte) => NAMED[byte] === match) ?? match;
  });
}

/** Like `escaped`, but keeps line feeds, for a multi-line text box. */
export function escapedLines(bytes: string): string {
  return bytes.split('\n').map(escaped).join('\n');
}

/** Returns the glob pattern, as escaped text, that matches the keys with this prefix. */
export function patternOfPrefix(bytes: string): string {
  return `${escaped(bytes).replaceAll(/[*?[\]]/g, '\\$&')}*`;
}

/** Like `unescaped`, for a glob pattern: an escaped byte matches only itself. */
export function patternBytes(text: string): string {
  return bytesOfText(text).replaceAll(ESCAPE, (match) => {
    const byte = unescaped(match);
    return byte === match ? match : byte.replace(/[\\*?[\]^-]/, '\\$&');
  });
}

/** Decodes bytes for a multi-line text box. Returns undefined if they would need escaping. */
export function plainText(bytes: string): string | undefined {
  const text = decoded(bytes);
  return text === undefined || HIDDEN.test(text.replaceAll(/[\n\t]/g, '')) ? undefined : text;
}

/**
 * Decodes JSON text, which has its own escapes, and adds JSON escapes for invisible characters. A character that was
 * truncated at the end is dropped.
 */
export function visibleJson(bytes: string): string {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(arrayOf(bytes), { stream: true });
  const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replaceAll(new RegExp(HIDDEN, 'gu'), (char) => char.split('').map(escapeUnit).join(''));
}

/** Indents compact JSON text. It does not convert values, so numbers stay as they are. */
export function indentedJson(text: string): string {
  let depth = 0;
  const newLine = (change: number): string => {
    depth += change;
    return `\n${'  '.repeat(depth)}`;
  };
  return text.replaceAll(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]/g, (token) => {
    if (token.length > 1) return token;
    if (token === ':') return ': ';
    return '}]'.includes(token) ? newLine(-1) + token : token + newLine(token === ',' ? 0 : 1);
  });
}

export function bytesOfText(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

function decoded(bytes: string): string | undefined {
  try {
    return UTF8.decode(arrayOf(bytes));
  } catch {
    return undefined;
  }
}

function arrayOf(bytes: string): Uint8Array {
  return Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));
}
