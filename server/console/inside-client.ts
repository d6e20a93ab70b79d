/** The console asks its node as a client does. So rights, failed logins, `ACL LOG` and `CLIENT LIST` need no second set of rules. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { denialOf } from '../acl/permission.js';
import type { Credentials } from '../client/ask-node.js';
import { NodeClient, type NodeReply } from '../client/node-client.js';
import type { Server } from '../commands/server.js';
import type { ClientConnection, ClientSocket } from '../net/connection/connection.js';
import { Refusal } from './refusal.js';

/** Has the node take a connection that did not come through a port. */
export type Adopt = (socket: ClientSocket) => ClientConnection;

export type Word = string | Buffer;

const STATUS_OF_ERROR: Readonly<Record<string, number>> = { NOAUTH: 401, WRONGPASS: 401, NOPERM: 403 };

export class InsideClient {
  readonly #connection: ClientConnection;
  readonly #client: NodeClient;

  /** `browser`: whose addresses the connection has. */
  constructor(
    private readonly server: Server,
    adopt: Adopt,
    browser: Socket,
  ) {
    const [own, nodes] = streamPair();
    const { remoteAddress, remotePort, localAddress, localPort } = browser;
    this.#connection = adopt(Object.assign(nodes, { remoteAddress, remotePort, localAddress, localPort }));
    this.#connection.name = 'console';
    this.#client = new NodeClient(own, 'the node', true);
  }

  get isOpen(): boolean {
    return !this.#connection.isClosed;
  }

  /** The name has one char a byte. */
  get user(): { readonly name: string; readonly needsNoPassword: boolean } {
    return this.#connection.login.user;
  }

  /** Without credentials it is the default user, if that needs none. Rejects with a `Refusal`. */
  async logIn(credentials: Credentials | undefined): Promise<void> {
    if (credentials !== undefined) await this.ask('AUTH', credentials.user, credentials.password);
    if (this.#connection.login.isStranger) throw new Refusal(401, 'NOAUTH Authentication required.');
  }

  /** Rejects with a `Refusal` where the node answers with an error, or has closed the connection. */
  async ask(...words: readonly Word[]): Promise<Exclude<NodeReply, Error>> {
    const reply = await this.#client.ask(...words).catch(() => {
      throw new Refusal(401, 'The node has closed this login.');
    });
    if (!(reply instanceof Error)) return reply;
    throw new Refusal(STATUS_OF_ERROR[reply.message.split(' ', 1)[0] ?? ''] ?? 502, reply.message);
  }

  /** Whether the user may run a command that has no subcommands. Unlike a try, this leaves nothing in `ACL LOG`. */
  may(...words: readonly Word[]): boolean {
    const args = words.map((word) => Buffer.from(word));
    const command = args[0] && this.server.commands.find(args[0]);
    return command !== undefined && denialOf(this.#connection.login.user, command, args) === undefined;
  }

  close(): void {
    this.#client.close();
  }
}

/** What is written to one is read from the other, in a later turn. */
function streamPair(): [Duplex, Duplex] {
  const end = (other: () => Duplex): Duplex =>
    new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _encoding, done) => {
        // The node uses the memory of a reply again.
        const copy = Buffer.from(bytes);
        setImmediate(() => {
          other().push(copy);
          done();
        });
      },
      final: (done) => {
        other().destroy();
        done();
      },
      destroy: (error, done) => {
        other().destroy();
        done(error);
      },
    });
  const pair: [Duplex, Duplex] = [end(() => pair[1]), end(() => pair[0])];
  return pair;
}
