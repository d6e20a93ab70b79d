import { connect, type Socket } from 'node:net';
import { requestOf } from './request.js';

/** Generous: it detects hangs and is not a performance check. */
const DEADLINE_MS = 120_000;

/** All bytes that a server sent in reply to some input (as latin1), and the state of the connection afterwards. */
export interface RawReply {
  readonly bytes: string;
  /** `late`: the reply was still incomplete at the deadline. */
  readonly end: 'open' | 'closed' | 'late';
}

/** A real or fake connection on which the steps of a case run. */
export interface CaseConnection {
  exchange(input: Buffer): Promise<RawReply>;
  exchangeLast(input: Buffer, deadlineMs?: number): Promise<RawReply>;
  close(): void;
}

/**
 * Sends raw bytes and returns the raw replies. An unknown command is appended as an end marker, so replies need not be
 * parsed: every server returns the same error for it.
 */
export class RawConnection implements CaseConnection {
  #received = '';
  #closed = false;
  #markerCount = 0;
  #wake: () => void = () => undefined;

  private constructor(private readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => {
      this.#received += text;
      this.#wake();
    });
    for (const event of ['end', 'close', 'error']) {
      socket.on(event, () => {
        this.#closed = true;
        this.#wake();
      });
    }
  }

  static open(port: number, host = '127.0.0.1'): Promise<RawConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect(port, host);
      socket.once('error', reject);
      socket.once('connect', () => resolve(new RawConnection(socket)));
    });
  }

  /** Sends input that should leave the connection open, and returns the replies. */
  async exchange(input: Buffer): Promise<RawReply> {
    const marker = `<mark ${this.#markerCount++}>`;
    // A prefix only: Redis 7.0 and Valkey append `, with args beginning with: `.
    const markerReply = `-ERR unknown command '${marker}'`;
    this.socket.write(Buffer.concat([input, requestOf([Buffer.from(marker)])]));
    const markerAt = (): number => (this.#received.endsWith('\r\n') ? this.#received.lastIndexOf(markerReply) : -1);
    await this.#until(() => this.#closed || markerAt() >= 0);
    const bytes = this.#received;
    const end = markerAt();
    this.#received = '';
    if (end >= 0) return { bytes: bytes.slice(0, end), end: 'open' };
    return { bytes, end: this.#closed ? 'closed' : 'late' };
  }

  /** Sends input after which the server should close the connection, and returns the replies. */
  async exchangeLast(input: Buffer, deadlineMs = DEADLINE_MS): Promise<RawReply> {
    this.socket.write(input);
    await this.#until(() => this.#closed, deadlineMs);
    return { bytes: this.#received, end: this.#closed ? 'closed' : 'late' };
  }

  close(): void {
    this.socket.destroy();
  }

  async #until(condition: () => boolean, deadlineMs = DEADLINE_MS): Promise<void> {
    let isLate = false;
    const deadline = setTimeout(() => {
      isLate = true;
      this.#wake();
    }, deadlineMs);
    while (!condition() && !isLate) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(deadline);
  }
}
