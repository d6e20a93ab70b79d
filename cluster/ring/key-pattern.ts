/**
 * Placement patterns. A pattern such as `bull:*:` matches the start of a key, and each `*` stands for as few bytes as
 * possible. Pure.
 */

/** BullMQ and Bull, and Bee-Queue. */
export const DEFAULT_PATTERNS: readonly string[] = ['bull:*:', 'bq:*:'];
/** All patterns must fit into the peer handshake. */
export const PATTERNS_MAX = 8;
const PATTERN_BYTES_MAX = 64;

/** Returns the reason why the text is not a pattern, if any. */
export function patternError(text: string): string | undefined {
  if (text.length > PATTERN_BYTES_MAX) return `a pattern has at most ${PATTERN_BYTES_MAX} characters`;
  if (!/^[!-~]+$/.test(text) || /[,{}?[\]\\]/.test(text))
    return 'a pattern consists of * and printable ASCII characters other than ,{}?[]\\';
  return /\*(\*|$)/.test(text) ? 'each * must be followed by the text that ends it, as in bull:*:' : undefined;
}

export class KeyPattern {
  readonly #start: Buffer;
  /** The text after each `*`. */
  readonly #delimiters: readonly Buffer[];

  constructor(text: string) {
    [this.#start, ...this.#delimiters] = text.split('*').map((part) => Buffer.from(part, 'latin1'));
  }

  /** HOT PATH. The length of the matched part, or 0 if the key does not match. */
  matchedLength(key: Buffer): number {
    if (!hasAt(key, 0, this.#start)) return 0;
    let at = this.#start.length;
    for (const delimiter of this.#delimiters) {
      while (at < key.length && !hasAt(key, at, delimiter)) at++;
      if (at === key.length) return 0;
      at += delimiter.length;
    }
    return at;
  }
}

function hasAt(key: Buffer, at: number, part: Buffer): boolean {
  if (at + part.length > key.length) return false;
  for (let index = 0; index < part.length; index++) if (key[at + index] !== part[index]) return false;
  return true;
}

/** Returns the longest common prefix that ends with a colon, or ''. */
export function commonPrefix(keys: readonly string[]): string {
  const common = commonStart(keys);
  return common.slice(0, common.lastIndexOf(':') + 1);
}

export function commonStart(keys: readonly string[]): string {
  let [common] = keys;
  for (const key of keys) while (!key.startsWith(common)) common = common.slice(0, -1);
  return common;
}
