import type { AllowedDifference } from './allowed-differences.js';

/** Matches the idle time of a consumer or pending entry, in ms: a small value, plus any offset set by the case. */
const IDLE = /(\$4\r\nidle\r\n|\$8\r\ninactive\r\n|\r\n\d+-\d+\r\n\$\d+\r\n\w+\r\n):(?:\d{1,4}|5000\d{3})\r\n/g;

export const streamDifferences: readonly AllowedDifference[] = [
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

/** Masks IDs, timestamps and idle times, which depend on the clock. */
function maskTimes(reply: string): string {
  return reply
    .replaceAll(/\d{13}-\d+/g, 'now')
    .replaceAll(/:\d{13}/g, ':now')
    .replaceAll(IDLE, '$1:just now');
}
