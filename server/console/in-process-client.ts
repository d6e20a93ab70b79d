/**
 * The console talks to its node through an in-process client connection, so that ACLs, failed logins, `ACL LOG` and
 * `CLIENT LIST` work as for any client.
 */

import type { Socket } from 'node:net';
import { denialOf } from '../acl/permission.js';
import type { Credentials } from '../client/connection-options.js';
import { NodeClient, type NodeReply } from '../client/node-client.js';
import type { Server } from '../commands/server.js';
import type { ClientConnection, ClientSocket } from '../net/connection/connection.js';
import { streamPair } from '../net/connection/stream-pair.js';
import type { WatchedKey } from '../net/connection/transaction.js';
import { HttpError } from '../types/view/http-error.js';
import type { Command, OpenKey } from '../types/view/key-type.js';
import { listOf } from '../types/view/replies.js';

/** Registers an in-process socket with the node as a client connection. */
export type Adopt = (socket: ClientSocket) => ClientConnection;

/** A key, with the whole client instead of the part that a type's view uses. */
export interface ConsoleKey extends OpenKey {
  readonly client: InProcessClient;
}

const STATUS_OF_ERROR: Readonly<Record<string, number>> = { NOAUTH: 401, WRONGPASS: 401, NOPERM: 403 };

export class InProcessClient {
  readonly #connection: ClientConnection;
  readonly #client: NodeClient;

  /** The connection reports the addresses of the `browser` socket as its own. */
  constructor(
    private readonly server: Server,
    adopt: Adopt,
    browser: Socket,
  ) {
    const [clientEnd, serverEnd] = streamPair();
    const { remoteAddress, remotePort, localAddress, localPort } = browser;
    this.#connection = adopt(Object.assign(serverEnd, { remoteAddress, remotePort, localAddress, localPort }));
    this.#connection.name = 'console';
    this.#client = new NodeClient(clientEnd, 'the node', true);
  }

  get isOpen(): boolean {
    return !this.#connection.isClosed;
  }

  /** The authenticated user. The name is latin1. */
  get user(): { readonly name: string; readonly needsNoPassword: boolean } {
    return this.#connection.login.user;
  }

  /**
   * Authenticates. Without credentials, succeeds only if the default user needs no password. Rejects with an
   * `HttpError`.
   */
  async logIn(credentials: Credentials | undefined): Promise<void> {
    if (credentials !== undefined) await this.call('AUTH', credentials.user, credentials.password);
    if (this.#connection.login.needsAuth) throw new HttpError(401, 'NOAUTH Authentication required.');
  }

  /** Runs a command. Rejects with an `HttpError` on an error reply or a closed connection. */
  async call(...words: Command): Promise<Exclude<NodeReply, Error>> {
    const reply = await this.#client.call(...words).catch(() => {
      throw new HttpError(401, 'The node has closed this session.');
    });
    if (!(reply instanceof Error)) return reply;
    throw httpErrorOf(reply);
  }

  /** Runs commands atomically. Returns undefined if a watched key has changed, and rejects with the first error. */
  async transact(commands: readonly Command[]): Promise<readonly NodeReply[] | undefined> {
    // If `MULTI` were refused in a pipeline, the commands would run unconditionally.
    await this.call('MULTI');
    const calls = [...commands, ['EXEC']].map((words) => this.call(...words));
    await Promise.allSettled(calls);
    const results = (await Promise.all(calls)).at(-1);
    for (const result of listOf(results)) if (result instanceof Error) throw httpErrorOf(result);
    return results === null ? undefined : listOf(results);
  }

  /** What the next `EXEC` will check, in the order of `WATCH`. */
  get watched(): WatchedKey[] {
    return this.#connection.watched.keys;
  }

  unwatch(): void {
    this.#connection.unwatch();
  }

  get valueBytesMax(): number {
    return Math.min(this.server.config.valueMaxLen, this.server.config.protoMaxBulkLen);
  }

  /**
   * Checks the user's ACL for a command that has no subcommands. Unlike running the command, this adds no `ACL LOG`
   * entry.
   */
  canRun(...words: Command): boolean {
    const args = words.map((word) => Buffer.from(word));
    const command = args[0] && this.server.commands.find(args[0]);
    return command !== undefined && denialOf(this.#connection.login.user, command, args) === undefined;
  }

  close(): void {
    this.#client.close();
  }
}

function httpErrorOf({ message }: Error): HttpError {
  return new HttpError(STATUS_OF_ERROR[message.split(' ', 1)[0] ?? ''] ?? 502, message);
}
