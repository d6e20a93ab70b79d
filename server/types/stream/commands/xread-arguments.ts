/** The arguments of `XREAD` and `XREADGROUP`. */
import { integerOf, keyword, timeoutMsOf } from '../../../commands/arguments/words.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';

const UNBALANCED = "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.";
const UNBALANCED_GROUP =
  "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.";
/** Number of arguments of each option. */
const VALUES: ReadonlyMap<string, number> = new Map([
  ['BLOCK', 1],
  ['CLAIM', 1],
  ['COUNT', 1],
  ['GROUP', 2],
  ['NOACK', 0],
]);

export interface XreadArguments {
  readonly keys: readonly Buffer[];
  /** One unparsed id per key. */
  readonly ids: readonly Buffer[];
  /** Maximum entries per stream, or 0 for no limit. */
  readonly count: number;
  /** The `BLOCK` timeout: 0 blocks indefinitely, undefined does not block. */
  readonly timeoutMs: number | undefined;
  readonly group: { readonly name: Buffer; readonly consumer: Buffer } | undefined;
  /** `NOACK`: delivered entries do not become pending. */
  readonly isNoAck: boolean;
  /** `CLAIM`: first claim pending entries that have been idle at least this long. */
  readonly claimMs: number | undefined;
}

/** Returns the argument indexes of the keys, or an empty array if the request is malformed. */
export function streamPositions(args: readonly Buffer[]): readonly number[] {
  for (let at = 1; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'STREAMS') {
      const words = args.length - at - 1;
      return Array.from({ length: Math.floor(words / 2) }, (_, index) => at + 1 + index);
    }
    const values = VALUES.get(word);
    if (values === undefined) break;
    at += values;
  }
  return [];
}

export function parseXread(args: readonly Buffer[], isGroup: boolean): XreadArguments {
  let count = 0;
  let timeoutMs: number | undefined;
  let group: XreadArguments['group'];
  let isNoAck = false;
  let claimMs: number | undefined;
  let at = 1;
  for (; at < args.length; at++) {
    const word = keyword(args[at]);
    const more = args.length - at - 1;
    if (word === 'STREAMS' && more > 0) break;
    if (more < (VALUES.get(word) ?? Number.POSITIVE_INFINITY)) fail(SYNTAX_ERROR);
    if (!isGroup && (word === 'GROUP' || word === 'NOACK' || word === 'CLAIM')) {
      fail(`ERR The ${word} option is only supported by XREADGROUP. You called XREAD instead.`);
    }
    if (word === 'BLOCK') {
      timeoutMs = timeoutMsOf(args[++at]);
    } else if (word === 'COUNT') {
      const given = integerOf(args[++at]);
      count = Math.max(0, Number(given));
    } else if (word === 'CLAIM') {
      const given = integerOf(args[++at], 'ERR min-idle-time is not an integer or out of range');
      if (given < 0n) fail('ERR min-idle-time must be a positive integer');
      claimMs = Number(given);
    } else if (word === 'GROUP') {
      group = { name: args[at + 1], consumer: args[at + 2] };
      at += 2;
    } else {
      isNoAck = true;
    }
  }
  const words = args.slice(at + 1);
  if (at >= args.length) fail(SYNTAX_ERROR);
  if (words.length % 2 === 1) fail(isGroup ? UNBALANCED_GROUP : UNBALANCED);
  if (isGroup && group === undefined) fail('ERR Missing GROUP option for XREADGROUP');
  const half = words.length / 2;
  return { keys: words.slice(0, half), ids: words.slice(half), count, timeoutMs, group, isNoAck, claimMs };
}
