/** The messages that tell a client what it may not keep. */
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';

const HEADS = {
  /** The message of a channel: clients of RESP2 know no others. */
  2: '*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n',
  3: '>2\r\n$10\r\ninvalidate\r\n',
} as const;
const NULLS = { 2: '$-1\r\n', 3: '_\r\n' } as const;

/** `names`: of keys, with one character for each byte. Undefined: all keys. */
export function invalidation(resp: RespVersion, names: readonly string[] | undefined): Buffer {
  const keys =
    names === undefined
      ? NULLS[resp]
      : `*${names.length}\r\n${names.map((name) => `$${name.length}\r\n${name}\r\n`).join('')}`;
  return Buffer.from(HEADS[resp] + keys, 'latin1');
}

/** Tells a client of RESP3 that nobody takes its invalidations any more. */
export function brokenRedirect(id: number): Buffer {
  return Buffer.from(`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`);
}
