import type { AllowedDifference } from './allowed-differences.js';

/** Matches the idle time of a consumer or pending entry, in ms: a small value, plus any offset set by the case. */
const IDLE = /(\$4\r\nidle\r\n|\$8\r\ninactive\r\n|\r\n\d+-\d+\r\n\$\d+\r\n\w+\r\n):(?:\d{1,4}|5000\d{3})\r\n/g;

/**
 * Match the `XINFO` fields added in Redis 7.2 or later, and the length headers of the maps and arrays that contain
 * them.
 */
const NEWER_FIELDS =
  /\$\d+\r\n(?:idmp-duration|idmp-maxsize|pids-tracked|iids-tracked|iids-added|iids-duplicates|nacked-count|active-time|inactive)\r\n:-?\d+\r\n/g;
const HEADERS = /[*%]\d+(?=\r\n\$(?:6\r\nlength|4\r\nname)\r\n)/g;

export const streamDifferences: readonly AllowedDifference[] = [
  {
    reason: 'our radix tree counts in XINFO STREAM are what Redis would report if nothing had been deleted',
    when: /^XINFO STREAM/i,
    normalize: (reply) => maskTimes(withoutNewer(reply.replaceAll(/(radix-tree-(?:keys|nodes)\r\n):\d+/g, '$1'))),
  },
  {
    reason: 'generated stream IDs and delivery times depend on the clock, and XINFO has more fields since Redis 7.2',
    when: /^X|^MULTI|^EVAL|^EXEC/i,
    normalize: (reply) => maskTimes(withoutNewer(reply)),
  },
  {
    reason: 'XINFO also differs in pipelines',
    when: /^\*[\s\S]*XINFO/,
    mayBeAbsent: true,
    normalize: (reply) => maskTimes(withoutNewer(reply)),
  },
];

/** Removes the fields that Redis 7.0 lacks. */
function withoutNewer(reply: string): string {
  return reply.replaceAll(NEWER_FIELDS, '').replaceAll(HEADERS, 'map');
}

/** Masks IDs, timestamps and idle times, which depend on the clock. */
export function maskTimes(reply: string): string {
  return reply
    .replaceAll(/\d{13}-\d+/g, 'now')
    .replaceAll(/:\d{13}/g, ':now')
    .replaceAll(IDLE, '$1:just now');
}
