import { STREAM_FORMS } from '../../server/types/stream/rdb-writer.js';
import type { AllowedDifference } from './allowed-differences.js';

/** Matches the idle time of a consumer or pending entry, in ms: a small value, plus any offset set by the case. */
const IDLE =
  /(\$4\r\nidle\r\n|\$8\r\ninactive\r\n|\r\n(?:\d+-\d+|now)\r\n\$\d+\r\n.*(?:\r\n)+):(?:\d{1,4}|500\d{4}|21474\d{5}|42949\d{5}|now)\r\n/g;

const STREAM_TYPES = Object.values(STREAM_FORMS).map(({ type }) => type);

export const streamDifferences: readonly AllowedDifference[] = [
  {
    reason: 'the payload of a stream contains generated IDs and delivery times',
    when: /^DUMP/,
    after: /^X(?:READGROUP|CLAIM|AUTOCLAIM|GROUP CREATECONSUMER|ADD .* \*)/m,
    mayBeAbsent: true,
    normalize: (reply) => (STREAM_TYPES.includes(reply.charCodeAt(reply.indexOf('\n') + 1)) ? 'a stream' : reply),
  },
  {
    reason: 'our radix tree counts in XINFO STREAM are what Redis would report if nothing had been deleted',
    when: /^XINFO STREAM/i,
    normalize: (reply) => maskTimes(reply.replaceAll(/(radix-tree-(?:keys|nodes)\r\n):\d+/g, '$1')),
  },
  {
    reason: 'generated stream IDs and delivery times depend on the clock',
    when: /^X|^MULTI|^EVAL|^EXEC/i,
    normalize: maskTimes,
  },
  {
    reason: 'the idle time of claimed entries depends on the clock',
    when: /^XREADGROUP .*CLAIM/i,
    mayBeAbsent: true,
    normalize: (reply) => maskTimes(reply.replaceAll(/\r\n:\d+(?=\r\n:)/g, 'idle')),
  },
];

/** Masks IDs, timestamps and idle times, which depend on the clock. Also masks huge counts, which we round. */
export function maskTimes(reply: string): string {
  return reply
    .replaceAll(/\d{13}-\d+/g, 'now')
    .replaceAll(/:\d{13,}/g, ':now')
    .replaceAll(IDLE, '$1:just now');
}
