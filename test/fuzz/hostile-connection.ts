import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { pause } from '../../scripts/harness/processes/wait.js';
import { ReplyScanner } from './reply-scanner.js';

const HOST = '127.0.0.1';
const WRITE_TIMEOUT_MS = 5_000;
/** Generous: many clients and nodes may share a few cores. */
const REPLY_TIMEOUT_MS = 120_000;
const POLL_MS = 2;

/** A hostile client's connection. Any outcome is acceptable except a malformed reply. */
export class HostileConnection {
  readonly scanner = new ReplyScanner();
  receivedBytes = 0;
  isClosed = false;
  /** Set if a reply was malformed. */
  parseError: string | undefined;

  private constructor(
    readonly socket: Socket,
    isScanned: boolean,
  ) {
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      this.receivedBytes += chunk.length;
      if (isScanned && this.parseError === undefined) this.#scan(chunk);
    });
    // A connection reset is an acceptable response.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.isClosed = true;
    });
  }

  /** Returns undefined if the connection is refused. Pass false for `isScanned` if the responses are not RESP. */
  static async open(port: number, isScanned = true): Promise<HostileConnection | undefined> {
    const socket = connect(port, HOST);
    const connection = new HostileConnection(socket, isScanned);
    return new Promise((resolve) => {
      socket.once('connect', () => resolve(connection));
      socket.once('close', () => resolve(undefined));
    });
  }

  /** Sends bytes and waits up to `WRITE_TIMEOUT_MS` for the socket to drain. */
  async send(bytes: Buffer): Promise<void> {
    if (this.isClosed || this.socket.destroyed || bytes.length === 0) return;
    if (this.socket.write(bytes)) return;
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), WRITE_TIMEOUT_MS);
    const { signal } = timeout;
    const gone = once(this.socket, 'close', { signal });
    await Promise.race([once(this.socket, 'drain', { signal }), gone]).catch(() => undefined);
    clearTimeout(timer);
    timeout.abort();
    await gone.catch(() => undefined);
  }

  /**
   * Waits for `count` replies. Returns false if the connection closes, a reply is malformed, or the deadline passes
   * first.
   */
  async replies(count: number, deadlineMs = REPLY_TIMEOUT_MS): Promise<boolean> {
    const endMs = performance.now() + deadlineMs;
    while (this.scanner.replies < count && !this.isClosed && this.parseError === undefined) {
      if (performance.now() > endMs) return false;
      await pause(POLL_MS);
    }
    return this.scanner.replies >= count;
  }

  /** Waits for the server to close the connection. Returns false on timeout. */
  async closed(deadlineMs = REPLY_TIMEOUT_MS): Promise<boolean> {
    const endMs = performance.now() + deadlineMs;
    while (!this.isClosed && performance.now() < endMs) await pause(POLL_MS);
    return this.isClosed;
  }

  stopReading(): void {
    this.socket.pause();
  }

  end(): void {
    this.socket.destroy();
  }

  /** Closes with a RST. */
  reset(): void {
    this.socket.resetAndDestroy();
  }

  #scan(chunk: Buffer): void {
    try {
      this.scanner.feed(chunk);
    } catch (error) {
      this.parseError = error instanceof Error ? error.message : String(error);
      this.socket.destroy();
    }
  }
}
