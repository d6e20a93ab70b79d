/**
 * Calls this node's command handlers directly. A `NodeClient` would need a connection of its own, with ACL checks,
 * whereas a replica needs permission only for `SYNC` or `PSYNC`, not for the commands that read the keys.
 */
import RedisParser from 'redis-parser';
import type { NodeReply } from '../../client/node-client.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { Caller } from '../../net/connection/job-context.js';
import { ReplySlot } from '../../net/connection/reply-queue.js';
import type { Handler } from '../command.js';
import type { Server } from '../server.js';

/** How long to run before yielding to other clients. */
const TIME_SLICE_US = 1_000;

export class InProcessClient {
  /** All replies may be long, and are held in this node's memory. */
  readonly callsMax = 16;
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #caller: Caller;
  #sliceStartUs = 0;
  #nextTick: Promise<void> | undefined;

  /** Commands run on behalf of `connection`, which must have no other request in flight. */
  constructor(server: Server, connection: ClientConnection) {
    this.#server = server;
    this.#connection = connection;
    this.#caller = new Caller(connection.job.withDatabase(0));
  }

  /** Runs a command. Rejects if the connection has closed. */
  async call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    // Concurrent calls resume together, and the first may use up the new time slice.
    do await this.yieldIfDue();
    while (this.#isSliceUsedUp);
    if (this.#connection.isDisconnected) throw new Error('the client has gone');
    const args = words.map((word) => (typeof word === 'string' ? Buffer.from(word) : word));
    return new Promise((resolve) => this.#run(args, (reply) => resolve(parseReply(reply))));
  }

  /** Waits for a later tick if the time slice is used up. */
  async yieldIfDue(): Promise<void> {
    const { clock } = this.#server;
    if (this.#nextTick === undefined && this.#isSliceUsedUp) {
      const { scheduler } = this.#connection.context;
      const resumed = new Promise<void>((resumeScheduled) => scheduler.deferLong({ resumeScheduled }));
      // The waiters run after the rest of that tick, which must not count against their slice.
      this.#nextTick = resumed.then(() => {
        this.#nextTick = undefined;
        this.#sliceStartUs = clock.monotonicUs();
      });
    }
    await this.#nextTick;
  }

  get #isSliceUsedUp(): boolean {
    return this.#server.clock.monotonicUs() - this.#sliceStartUs > TIME_SLICE_US;
  }

  #run(args: Buffer[], onReply: (reply: Buffer) => void): void {
    const connection = this.#connection;
    const out = connection.replies.newBuffer();
    const complete = (): void => onReply(out.takeAll());
    const slot = new ReplySlot({ out, isNext: () => true, newBuffer: () => out, complete });
    const found = this.#server.commands.resolveOriginal(args);
    if (!found) throw new Error(`there is no command ${args[0]}`);
    const caller = this.#caller;
    (found.row.run as Handler)({ server: this.#server, connection, caller, job: caller.job, args, slot });
  }
}

/** Parses a RESP2 reply, returning strings as buffers. */
function parseReply(reply: Buffer): NodeReply {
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
