/** The invalidation messages of client-side caching. */
import type { ClientConnection } from '../../net/connection/connection.js';
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';

const HEADERS = {
  /** RESP2 has no push type, so invalidations are sent as pub/sub messages. */
  2: '*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n',
  3: '>2\r\n$10\r\ninvalidate\r\n',
} as const;
const NULLS = { 2: '$-1\r\n', 3: '_\r\n' } as const;

/** `names` are the keys to invalidate, as latin1 strings. Undefined invalidates all keys. */
export function invalidation(resp: RespVersion, names: readonly string[] | undefined): Buffer {
  const keys =
    names === undefined
      ? NULLS[resp]
      : `*${names.length}\r\n${names.map((name) => `$${name.length}\r\n${name}\r\n`).join('')}`;
  return Buffer.from(HEADERS[resp] + keys, 'latin1');
}

/** A `REDIRECT` target that speaks RESP2 gets invalidations only while it is a subscriber. */
export function pushToTarget(target: ClientConnection, names: readonly string[] | undefined): void {
  if (target.resp === 3 || target.subscriptions !== undefined) target.replies.push(invalidation(target.resp, names));
}

/** Encodes the RESP3 notice that the client's `REDIRECT` target has disconnected. */
export function brokenRedirect(id: number): Buffer {
  return Buffer.from(`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`);
}
