import { connect, type Socket } from 'node:net';

/** A connection of which each answer is known, or its form. */
export class Talk {
  readonly #socket: Socket;
  #received = '';
  #expected: string | RegExp | undefined;
  #heard: (answer: string) => void = () => undefined;
  #failed: (reason: Error) => void = () => undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding('latin1').on('data', (text: string) => {
      this.#received += text;
      this.#look();
    });
    socket.on('error', (error) => this.#failed(error));
    socket.on('close', () => this.#failed(new Error('the server has closed the connection')));
  }

  /** To 127.0.0.1:`port`. */
  static open(port: number): Promise<Talk> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: '127.0.0.1', noDelay: true });
      socket.once('error', reject).once('connect', () => resolve(new Talk(socket)));
    });
  }

  /** Resolves with the answer. Rejects with what the server says instead. */
  ask(request: string, expected: string | RegExp): Promise<string> {
    this.#socket.write(request, 'latin1');
    return this.hear(expected);
  }

  /** As `ask`, for what comes by itself. */
  hear(expected: string | RegExp): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#expected = expected;
      this.#heard = resolve;
      this.#failed = reject;
      this.#look();
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #look(): void {
    const [received, expected] = [this.#received, this.#expected];
    if (expected === undefined || received === '') return;
    const isText = typeof expected === 'string';
    if (isText ? received === expected : expected.test(received)) {
      this.#received = '';
      this.#expected = undefined;
      this.#heard(received);
    } else if (isText ? !expected.startsWith(received) : received.startsWith('-')) {
      this.#failed(new Error(`the server has answered ${JSON.stringify(received)}`));
    }
  }
}
