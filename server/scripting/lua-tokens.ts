/** Splits Lua 5.1 source into tokens. Invalid source gives arbitrary tokens. */

/** A long bracket or comment, a line comment, a quoted string, a number, a name, or an operator. */
const TOKEN =
  /(?:--)?\[(=*)\[[\s\S]*?(?:\]\1\]|$)|--[^\r\n]*|"(?:\\[\s\S]|[^"\\])*"?|'(?:\\[\s\S]|[^'\\])*'?|\d[\w.]*|\w+|\.{2,3}|[=~<>]=|\S/g;
const OPENING = '([{';
const CLOSING = ')]}';

/** A range of tokens. `end` is exclusive. */
export interface Span {
  readonly from: number;
  readonly end: number;
}

/** Comments are omitted, and strings keep their quotes. */
export function tokensOf(source: string): string[] {
  return (source.match(TOKEN) ?? []).filter((token) => !token.startsWith('--'));
}

/** Keywords count as names. */
export function isName(token: string | undefined): boolean {
  return token !== undefined && /^[A-Za-z_]/.test(token);
}

/** Returns the position of the bracket that closes the one at `open`, or the end of the source. */
export function closingAt(tokens: readonly string[], open: number): number {
  let depth = 0;
  for (let at = open; at < tokens.length; at++) {
    if (OPENING.includes(tokens[at])) depth++;
    else if (CLOSING.includes(tokens[at]) && --depth === 0) return at;
  }
  return tokens.length;
}

/** Returns the arguments of the call whose parenthesis is at `open`. */
export function argumentsAt(tokens: readonly string[], open: number): Span[] {
  const close = closingAt(tokens, open);
  const args: Span[] = [];
  let from = open + 1;
  for (let at = from; at <= close; at++) {
    if (OPENING.includes(tokens[at])) at = closingAt(tokens, at);
    else if (at === close || tokens[at] === ',') {
      args.push({ from, end: at });
      from = at + 1;
    }
  }
  return args;
}
