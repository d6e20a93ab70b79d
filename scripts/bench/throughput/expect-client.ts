import { connect, type Socket } from 'node:net';

/** A raw connection that matches each reply against an expected string or pattern. */
export class ExpectClient {
  readonly #socket: Socket;
  #received = '';
  #expected: string | RegExp | undefined;
  #resolve: (reply: string) => void = () => undefined;
  #reject: (reason: Error) => void = () => undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding('latin1').on('data', (text: string) => {
      this.#received += text;
      this.#match();
    });
    socket.on('error', (error) => this.#reject(error));
    socket.on('close', () => this.#reject(new Error('the server has closed the connection')));
  }

  /** Connects to 127.0.0.1:`port`. */
  static open(port: number): Promise<ExpectClient> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: '127.0.0.1', noDelay: true });
      socket.once('error', reject).once('connect', () => resolve(new ExpectClient(socket)));
    });
  }

  /** Sends a request and resolves to the reply. Rejects on an unexpected reply. */
  send(request: string, expected: string | RegExp): Promise<string> {
    this.#socket.write(request, 'latin1');
    return this.receive(expected);
  }

  /** Waits for the expected data without sending a request. */
  receive(expected: string | RegExp): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#expected = expected;
      this.#resolve = resolve;
      this.#reject = reject;
      this.#match();
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #match(): void {
    const [received, expected] = [this.#received, this.#expected];
    if (expected === undefined || received === '') return;
    const isText = typeof expected === 'string';
    if (isText ? received === expected : expected.test(received)) {
      this.#received = '';
      this.#expected = undefined;
      this.#resolve(received);
    } else if (isText ? !expected.startsWith(received) : received.startsWith('-')) {
      this.#reject(new Error(`the server has answered ${JSON.stringify(received)}`));
    }
  }
}
