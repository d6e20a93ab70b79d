/** Decides whether two replies to a random command mean the same, given what Redis leaves to chance or to the clock. */
import { allowedDifferences } from '../allowed-differences.js';
import { maskTimes } from '../allowed-stream-differences.js';
import { repliesIn } from '../reply-tree.js';

/** Maximum delay between the two servers running a command on a busy machine. Random TTLs are further apart. */
const TOLERANCE_MS = 20_000;
/** Absolute expiry times start here, and relative ones end earlier. */
const ABSOLUTE_MIN_MS = 4_102_444_800_000;
const TIME_REPLY = /^H?(P?)(TTL|EXPIRETIME) /;
/** These replies describe the server itself, so only errors and the reply's type are compared. */
const SERVER_SPECIFIC =
  /^(?:\S+ HELP$|INFO|TIME|LASTSAVE|LOLWUT|ROLE|MEMORY|LATENCY|SLOWLOG|MODULE LIST|CONFIG GET|ACL (?:LOG|CAT)|COMMAND (?:COUNT|LIST|DOCS|INFO$)|CLIENT (?:ID|INFO|LIST)|OBJECT IDLETIME)/;
const UNORDERED = /^(?:SMEMBERS|SINTER|SUNION|SDIFF|SPOP|KEYS|HKEYS|HVALS|S?SCAN|HSCAN .*NOVALUES)\b/i;
const UNORDERED_PAIRS = /^(?:HGETALL|[HZ]SCAN) /;
/** A `BY` pattern without `*` skips the sorting, and a set has no order of its own. */
const UNSORTED_SET = /^SORT(?:_RO)? (?:set\d|\{t\}set) (?:.* )?BY [^* ]+(?: |$)/i;
const CLAIMS = /^XREADGROUP .*CLAIM/i;
const REFCOUNT = /^OBJECT REFCOUNT /i;
const RANDOM = /^(?:[SZ]RANDMEMBER|HRANDFIELD|RANDOMKEY)\b/;

export interface ReplyContext {
  /** The commands so far, including this one. */
  readonly history: readonly string[];
  /** How much later our server ran the sequence than the reference. */
  readonly elapsedMs: number;
}

export function areEquivalent(
  line: string,
  redis: string,
  ours: string,
  { history, elapsedMs }: ReplyContext,
): boolean {
  if (redis === ours) return true;
  const same = (normalize: (reply: string) => string): boolean => normalize(redis) === normalize(ours);
  if (SERVER_SPECIFIC.test(line) && same((reply) => (reply.startsWith('-') ? reply : reply.charAt(0)))) return true;
  if (UNORDERED.test(line) && same((reply) => sorted(reply, 1))) return true;
  if (UNORDERED_PAIRS.test(line) && same((reply) => sorted(reply, 2))) return true;
  if (UNSORTED_SET.test(line) && same((reply) => sorted(reply, line.match(/ GET /gi)?.length ?? 1))) return true;
  // `SORT` converts a sorted set to a skiplist, whose scores Redis's `ZSCAN` prints with 17 digits.
  const maySeeSkiplist = line.startsWith('ZSCAN ') && history.some((earlier) => /\bSORT/.test(earlier));
  if (maySeeSkiplist && same((reply) => sorted(withShortestDecimals(reply), 2))) return true;
  if (
    CLAIMS.test(line) &&
    same((reply) =>
      maskTimes(reply)
        .replaceAll(/:\d+(?=\r\n:)/g, '')
        .split('\r\n')
        .sort()
        .join(),
    )
  )
    return true;
  if (RANDOM.test(line) && same(shapeOf)) return true;
  // Until `EXEC` returns, Redis also counts the queued argument that became the value.
  if (REFCOUNT.test(line) && history.includes('MULTI') && redis === ':2\r\n') return ours === ':1\r\n';
  if (haveSameTimes(line, redis, ours, elapsedMs)) return true;
  return allowedDifferences.some(
    ({ when, after, normalize }) => when.test(line) && (after?.test(history.join('\n')) ?? true) && same(normalize),
  );
}

/** Splits an aggregate reply into its header and its items. Other replies have no items. */
export function itemsOf(reply: string): { header: string; items: string[] } {
  const header = /^[*%~]\d+\r\n/.exec(reply)?.[0] ?? reply;
  return { header, items: repliesIn(reply.slice(header.length)) };
}

/** Sorts the items of a reply and of its nested lists, in runs of `width`. */
function sorted(reply: string, width: number): string {
  const { header, items } = itemsOf(reply);
  const inner = items.map((item) => sorted(item, width));
  const runs = inner.flatMap((_, at) => (at % width === 0 ? [inner.slice(at, at + width).join('')] : []));
  return header + runs.sort().join('');
}

function withShortestDecimals(reply: string): string {
  return reply.replaceAll(/\$\d+\r\n(-?\d+[.e][\de+-]+)(?=\r\n)/g, (_, text) => {
    const shortest = `${Number(text)}`;
    return `$${shortest.length}\r\n${shortest}`;
  });
}

function shapeOf(reply: string): string {
  if (/^(?:\$\d|,)/.test(reply)) return reply.charAt(0);
  const { header, items } = itemsOf(reply);
  return header + items.map(shapeOf).join('');
}

function haveSameTimes(line: string, redis: string, ours: string, elapsedMs: number): boolean {
  const [, inMs, kind] = TIME_REPLY.exec(line) ?? [];
  const positive = /(?<=:)\d+/g;
  if (kind === undefined || redis.replaceAll(positive, '') !== ours.replaceAll(positive, '')) return false;
  const [theirs, own] = [redis, ours].map((reply) =>
    (reply.match(positive) ?? []).map((time) => Number(time) * (inMs ? 1 : 1000)),
  );
  return theirs.every((ms, at) => {
    if (kind === 'EXPIRETIME' && ms >= ABSOLUTE_MIN_MS) return ms === own[at];
    const shifts = kind === 'TTL' ? [0, -elapsedMs] : [0, elapsedMs];
    return shifts.some((shift) => Math.abs(ms + shift - own[at]) <= TOLERANCE_MS);
  });
}
