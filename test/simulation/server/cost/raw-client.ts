/** A client that does not parse replies, so that it can send any command, whether it gets no reply or many. */
import { encodeCommand } from '../../../../server/protocol/resp/encode-command.js';
import type { Scheduler } from '../../world/scheduler.js';
import { SimulatedSocket } from '../client-socket.js';
import type { RunningServer } from '../server-cluster.js';

export type Words = readonly (string | Buffer)[];

const LAST_REPLY = 'the last reply\r\n';

export class RawClient {
  readonly #socket: SimulatedSocket;
  #received = '';
  #resolve: ((replies: string) => void) | undefined;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly server: RunningServer,
  ) {
    this.#socket = new SimulatedSocket((bytes) => {
      const text = bytes?.toString('latin1');
      this.#received += text ?? '';
      if (text === undefined || text.includes(LAST_REPLY)) this.#resolve?.(this.#received);
    });
    this.#atServer(() => server.accept(this.#socket));
  }

  /** Sends the commands in one chunk, and ignores their replies. */
  send(commands: readonly Words[]): void {
    const bytes = Buffer.concat(commands.map(encodeCommand));
    this.#atServer(() => this.#socket.destroyed || this.#socket.push(bytes));
  }

  /** Returns all that the server sends until it has answered the commands, or has closed the connection. */
  call(commands: readonly Words[]): Promise<string> {
    this.#received = '';
    this.send([...commands, ['PING', LAST_REPLY.trim()]]);
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  close(): void {
    this.#atServer(() => this.#socket.destroy());
  }

  #atServer(action: () => void): void {
    this.scheduler.after(0, this.server.process.incarnation, action);
  }
}
