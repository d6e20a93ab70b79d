import { connect } from 'node:net';
import { type ConnectionOptions, connect as connectSecurely } from 'node:tls';
import RedisParser from 'redis-parser';

/** A parsed RESP2 reply. An error reply is represented as an Error. */
export type Reply = unknown;

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

const REPLY_TIMEOUT_MS = 2000;

/**
 * Sends commands on a new connection and returns the replies in order, with error replies as Error values. Rejects if
 * the node is unreachable, speaks another protocol, rejects the login, or does not send all replies within two seconds.
 */
export function queryNode(
  host: string,
  port: number,
  commands: readonly (readonly string[])[],
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<Reply[]> {
  return new Promise((resolve, reject) => {
    const address = `${host}:${port}`;
    const replies: Reply[] = [];
    const socket = tls === undefined ? connect({ host, port }) : connectSecurely({ ...tls, host, port });
    const timer = setTimeout(() => settle(() => reject(new Error(`${address} does not answer`))), REPLY_TIMEOUT_MS);
    const settle = (action: () => void): void => {
      clearTimeout(timer);
      socket.destroy();
      action();
    };
    let isLoggingIn = credentials !== undefined;
    const onReply = (reply: Reply): void => {
      if (isLoggingIn) {
        isLoggingIn = false;
        if (reply instanceof Error) settle(() => reject(new Error(`${address}: ${reply.message}`)));
        return;
      }
      replies.push(reply);
      if (replies.length === commands.length) settle(() => resolve(replies));
    };
    const parser = new RedisParser({
      returnReply: onReply,
      returnError: onReply,
      returnFatalError: () => {
        const hint = tls === undefined ? '; use --tls if this is its TLS port' : '';
        settle(() => reject(new Error(`${address} does not speak the Redis protocol${hint}`)));
      },
    });
    socket.on('error', (error) => settle(() => reject(new Error(`${address} can't be reached: ${error.message}`))));
    socket.on('close', () => settle(() => reject(new Error(`${address} has closed the connection`))));
    socket.on('data', (chunk) => parser.execute(chunk));
    if (credentials !== undefined) socket.write(requestOf(['AUTH', credentials.user, credentials.password]));
    socket.write(commands.map(requestOf).join(''));
  });
}

function requestOf(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`).join('')}`;
}
