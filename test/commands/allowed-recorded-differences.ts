import { type AllowedDifference, documented } from './allowed-differences.js';
import { maskTimes } from './allowed-stream-differences.js';
import { treeOf } from './reply-tree.js';

/** The allowed differences from the recorded replies, with reasons. The tests fail if one no longer occurs. */
export const recordedDifferences: readonly AllowedDifference[] = [
  {
    reason: 'Redis orders fields with a TTL by expiry time',
    when: /^HGETALL/,
    normalize: (reply) => {
      const pairs = treeOf(reply);
      if (typeof pairs === 'string') return reply;
      const texts = pairs.flatMap((field, at) => (at % 2 === 0 ? [JSON.stringify([field, pairs[at + 1]])] : []));
      return reply.charAt(0) + texts.sort().join();
    },
  },
  {
    reason: 'the idle time of claimed entries depends on the clock',
    when: /^XREADGROUP .*CLAIM/,
    normalize: (reply) => reply.replaceAll(/\r\n:\d+(?=\r\n:)/g, 'idle'),
  },
  {
    reason: 'generated stream IDs and delivery times depend on the clock',
    when: /^X|^MULTI/,
    normalize: maskTimes,
  },
  {
    reason:
      'commands are described in our own words, without the history of Redis, and arguments without `display_text`',
    when: /^COMMAND DOCS/,
    normalize: (reply) =>
      JSON.stringify(documented(reply))
        .replaceAll(/"display_text","[^"]*",?/g, '')
        .replaceAll(',]', ']'),
  },
];
