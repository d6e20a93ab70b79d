import { type CaseConnection, RawConnection, type RawReply } from './raw-connection.js';

/** Input that begins with a command which changes its connection: the user, the database or the protocol. */
const CHANGES_CONNECTION = /^\*\d+\r\n\$\d+\r\n(?:select|hello|reset|auth|client)\r\n/i;

/**
 * Several connections to different nodes that act as one. Each input goes to the next node; input that changes the
 * connection goes to all.
 */
export class RoundRobinConnection implements CaseConnection {
  #cursor = 0;

  private constructor(private readonly connections: readonly RawConnection[]) {}

  static async open(ports: readonly number[]): Promise<RoundRobinConnection> {
    return new RoundRobinConnection(await Promise.all(ports.map((port) => RawConnection.open(port))));
  }

  async exchange(input: Buffer): Promise<RawReply> {
    const target = this.#next();
    const reply = await target.exchange(input);
    if (CHANGES_CONNECTION.test(input.toString('latin1'))) {
      for (const other of this.connections) if (other !== target) await other.exchange(input);
    }
    return reply;
  }

  exchangeLast(input: Buffer, deadlineMs?: number): Promise<RawReply> {
    return this.#next().exchangeLast(input, deadlineMs);
  }

  close(): void {
    for (const connection of this.connections) connection.close();
  }

  #next(): RawConnection {
    const connection = this.connections[this.#cursor++ % this.connections.length];
    if (connection === undefined) throw new Error('no connections are open');
    return connection;
  }
}
