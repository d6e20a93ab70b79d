import { Duplex } from 'node:stream';

/** The server's end of a simulated client connection. */
export class SimulatedSocket extends Duplex {
  readonly remoteAddress = '127.0.0.1';
  readonly remotePort = 1;
  readonly localAddress = '127.0.0.1';
  readonly localPort = 6379;

  /** `onOutput` receives what the server writes, and undefined when the server closes the connection. */
  constructor(private readonly onOutput: (bytes: Buffer | undefined) => void) {
    super();
  }

  override _read(): void {
    // Requests are pushed when they arrive.
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.onOutput(Buffer.from(bytes));
    done();
  }

  override _final(done: () => void): void {
    done();
    this.destroy();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.onOutput(undefined);
    done(error);
  }
}
