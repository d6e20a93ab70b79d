import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { LOOKUP_TIMEOUT_MS } from '../../cluster/wire/limits.js';
import type { Credentials } from './connection-options.js';
import { NodeClient, NotRespError, openSocket } from './node-client.js';

/** A parsed RESP2 reply. An error reply is represented as an Error. */
export type Reply = unknown;

const REPLY_TIMEOUT_MS = 2000;

/**
 * Sends commands on a new connection and returns the replies in order, with error replies as Error values. Rejects if
 * the node is unreachable, speaks another protocol, rejects the login, or does not send all replies within two seconds
 * of the name lookup.
 */
export async function queryNode(
  host: string,
  port: number,
  commands: readonly (readonly string[])[],
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<Reply[]> {
  const address = `${host}:${port}`;
  const socket = openSocket(host, port, tls);
  const client = NodeClient.forText(socket, address);
  let timeoutText: string | undefined;
  let timer: NodeJS.Timeout | undefined;
  const limit = (timeoutMs: number, text: string): void => {
    clearTimeout(timer);
    if (socket.destroyed) return;
    timer = setTimeout(() => {
      timeoutText = text;
      client.close();
    }, timeoutMs);
  };
  const limitReplies = (): void => limit(REPLY_TIMEOUT_MS, `${address} does not answer`);
  if (isIP(host) === 0) limit(LOOKUP_TIMEOUT_MS, `no DNS answer for ${host}`);
  else limitReplies();
  socket.once('lookup', limitReplies);
  try {
    const login = credentials && (await client.call('AUTH', credentials.user, credentials.password));
    if (login instanceof Error) throw new Error(`${address}: ${login.message}`);
    return await Promise.all(commands.map((command) => client.call(...command)));
  } catch (error) {
    if (timeoutText !== undefined) throw new Error(timeoutText);
    if (!(error instanceof NotRespError)) throw error;
    const hint = tls === undefined ? '; use --tls if this is its TLS port' : '';
    throw new Error(`${address} does not speak the Redis protocol${hint}`);
  } finally {
    clearTimeout(timer);
    client.close();
  }
}
