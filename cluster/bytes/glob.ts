const CHARS = 256;

/**
 * One pattern element: a lookup table with 1 for each matching character, or the `STAR` sentinel. Steps must be cheap,
 * because a long pattern and a long key can take a billion of them.
 */
type Token = Uint8Array;

/** Tests a text, or the part of it from index `from` up to `to`. */
export type KeyGlob = (text: string, from?: number, to?: number) => boolean;

const STAR: Token = new Uint8Array(CHARS);
/** Matches no character. Used past the end of the pattern. */
const NO_CHAR: Token = new Uint8Array(CHARS);
const ANY_CHAR = new Uint8Array(CHARS).fill(1);
const LITERALS = Array.from({ length: CHARS }, (_, code) => new Uint8Array(CHARS).fill(1, code, code + 1));

/**
 * Compiles a Redis glob pattern (`*`, `?`, `[a-c]`, `[^a-c]`, and `\` to escape) into a case-insensitive matcher of
 * whole strings. Matching takes O(text × pattern) steps.
 */
export function compileGlob(pattern: string): (text: string) => boolean {
  const tokens = parse(pattern.toLowerCase());
  return (text) => matches(tokens, text.toLowerCase());
}

/**
 * Like `compileGlob`, but case-sensitive, for binary strings such as keys and channels. As in Redis, only `*` and the
 * empty pattern match the empty key.
 */
export function compileKeyGlob(pattern: string): KeyGlob {
  const tokens = parse(pattern);
  const matchesEmpty = pattern === '' || pattern === '*';
  return (text, from = 0, to = text.length) => (from === to ? matchesEmpty : matches(tokens, text, from, to));
}

/** The text with which every match of the pattern begins. */
export function literalPrefixOf(pattern: string): string {
  let prefix = '';
  for (let at = 0; at < pattern.length && !'*?['.includes(pattern[at]); at++) {
    if (pattern[at] === '\\' && at + 1 < pattern.length) at++;
    prefix += pattern[at];
  }
  return prefix;
}

/** Whether the pattern's last character is a wildcard star, which is neither escaped nor in a class. */
export function endsWithStar(pattern: string): boolean {
  return parse(pattern).at(-1) === STAR;
}

/** Like `compileGlob`, but case-sensitive, as needed for key patterns. */
export function compileExactGlob(pattern: string): (text: string) => boolean {
  const tokens = parse(pattern);
  return (text) => matches(tokens, text);
}

/** HOT PATH (the matcher). Like `compileExactGlob`, for bytes. A literal prefix and a star need no decoding. */
export function compileBytesGlob(pattern: string): (bytes: Buffer) => boolean {
  if (!/^[^*?[\\]*\*$/.test(pattern)) {
    const matchesText = compileExactGlob(pattern);
    return (bytes) => matchesText(bytes.toString('latin1'));
  }
  const { length } = pattern;
  return (bytes) => {
    if (bytes.length < length - 1) return false;
    for (let at = 0; at < length - 1; at++) if (bytes[at] !== pattern.charCodeAt(at)) return false;
    return true;
  };
}

function parse(pattern: string): Token[] {
  const tokens: Token[] = [];
  for (let at = 0; at < pattern.length; at++) {
    const char = pattern.charAt(at);
    if (char === '*') {
      if (tokens[tokens.length - 1] !== STAR) tokens.push(STAR);
    } else if (char === '?') {
      tokens.push(ANY_CHAR);
    } else if (char === '[') {
      const { token, end } = characterClass(pattern, at + 1);
      tokens.push(token);
      at = end;
    } else {
      if (char === '\\' && at + 1 < pattern.length) at++;
      tokens.push(LITERALS[pattern.charCodeAt(at)] ?? NO_CHAR);
    }
  }
  return tokens;
}

/**
 * The character class that begins at `start`, and the position of its `]`. A class without `]` extends to the end of
 * the pattern.
 */
function characterClass(pattern: string, start: number): { token: Token; end: number } {
  const isNegated = pattern.charAt(start) === '^';
  const token = new Uint8Array(CHARS).fill(Number(isNegated));
  let at = isNegated ? start + 1 : start;
  for (; at < pattern.length; at++) {
    const isEscape = pattern.charAt(at) === '\\' && at + 1 < pattern.length;
    if (!isEscape && pattern.charAt(at) === ']') break;
    if (isEscape) at++;
    const from = signedAt(pattern, at);
    let to = from;
    // The character after `-` ends a range, even if it is a `]`.
    if (!isEscape && pattern.charAt(at + 1) === '-' && at + 2 < pattern.length) {
      at += 2;
      to = signedAt(pattern, at);
    }
    for (let code = Math.min(from, to); code <= Math.max(from, to); code++) token[code & 0xff] = Number(!isNegated);
  }
  return { token, end: at };
}

/** Ranges compare bytes as C's signed `char`, so bytes of 128 and above sort first. */
function signedAt(text: string, at: number): number {
  return (text.charCodeAt(at) << 24) >> 24;
}

/** On a mismatch, backtracks only to the last `*`, which consumes one more character. Earlier stars need no retry. */
function matches(tokens: readonly Token[], text: string, from = 0, to = text.length): boolean {
  let token = 0;
  let at = from;
  let starToken = -1;
  let starAt = 0;
  while (at < to) {
    const current = token < tokens.length ? tokens[token] : NO_CHAR;
    if (current === STAR) {
      if (token === tokens.length - 1) return true;
      starToken = token++;
      starAt = at;
    } else if (current !== undefined && current[text.charCodeAt(at)] === 1) {
      token++;
      at++;
    } else if (starToken >= 0) {
      token = starToken + 1;
      at = ++starAt;
    } else {
      return false;
    }
  }
  while (tokens[token] === STAR) token++;
  return token === tokens.length;
}
