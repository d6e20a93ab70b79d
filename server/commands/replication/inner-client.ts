/** Asks this node as a client does, from within: the same handlers without a socket, and without rights to check. */
import RedisParser from 'redis-parser';
import type { NodeReply } from '../../client/node-client.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { ReplySlot } from '../../net/connection/reply-line.js';
import type { Handler } from '../command.js';
import type { Server } from '../server.js';

/** It yields to other clients after this time. */
const STRETCH_US = 1_000;

export class InnerClient {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  /** The database that `SELECT` has chosen. */
  #selected = 0;
  #stretchUs = 0;
  #nextTurn: Promise<void> | undefined;

  /** `connection`: whose command asks. It must run alone. */
  constructor(server: Server, connection: ClientConnection) {
    this.#server = server;
    this.#connection = connection;
  }

  /** Rejects if the client has gone. */
  async ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    await this.giveWay();
    if (this.#connection.hasGone) throw new Error('the client has gone');
    const args = words.map((word) => (typeof word === 'string' ? Buffer.from(word) : word));
    return new Promise((resolve) => this.#run(args, (reply) => resolve(parsed(reply))));
  }

  /** Waits for a later tick if the time slice is used up. */
  async giveWay(): Promise<void> {
    const { clock } = this.#server;
    if (this.#nextTurn === undefined && clock.monotonicUs() - this.#stretchUs > STRETCH_US) {
      this.#nextTurn = new Promise((resolve) => {
        const goOnInTurn = (): void => {
          this.#nextTurn = undefined;
          this.#stretchUs = clock.monotonicUs();
          resolve();
        };
        this.#connection.context.share.deferLong({ goOnInTurn });
      });
    }
    await this.#nextTurn;
  }

  #run(args: Buffer[], answered: (reply: Buffer) => void): void {
    const connection = this.#connection;
    const out = connection.replies.newBuffer();
    const complete = (): void => answered(out.takeAll());
    const slot = new ReplySlot({ out, isNext: () => true, newBuffer: () => out, complete });
    const found = this.#server.commands.resolve(args);
    if (!found) throw new Error(`there is no command ${args[0]}`);
    const { selected } = connection;
    connection.selected = this.#selected;
    (found.row.run as Handler)({ server: this.#server, connection, args, slot });
    this.#selected = connection.selected;
    connection.selected = selected;
  }
}

/** Strings as buffers, in RESP2. */
function parsed(reply: Buffer): NodeReply {
  let result: NodeReply = null;
  const take = (value: unknown): void => {
    result = value as NodeReply;
  };
  const returnFatalError = (error: Error): void => {
    throw error;
  };
  new RedisParser({ returnBuffers: true, returnReply: take, returnError: take, returnFatalError }).execute(reply);
  return result;
}
