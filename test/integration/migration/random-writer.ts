/** Writes seeded random commands of all types to a Redis, a Valkey or a Cartwheel node. */
import { NodeClient, type NodeReply } from '../../../server/client/node-client.js';
import { type Command, type GeneratorOptions, WriteGenerator } from './write-generator.js';

/** Steps sent before waiting for their replies. */
const PIPELINE_STEPS = 20;
/** Errors that a valid command gets because of the state of its key. */
const EXPECTED_ERROR =
  /^(?:NOGROUP|BUSYGROUP|ERR (?:no such key|index out of range|source and destination|The ID specified in XADD is equal|The XGROUP subcommand requires))/;

export interface WriterOptions extends GeneratorOptions {
  readonly password?: string;
  /** Further error replies to accept, such as `/^OOM|^EXECABORT/`. Any other error rejects the write. */
  readonly tolerate?: RegExp;
}

export class RandomWriter {
  /** Steps that the server has answered. A step is one command or a few. */
  steps = 0;
  readonly #options: WriterOptions;
  readonly #generator: WriteGenerator;
  /** Where the next call of `write` connects. Change it after a failover. */
  port: number;

  constructor(port: number, options: WriterOptions) {
    this.port = port;
    this.#options = options;
    this.#generator = new WriteGenerator(options);
  }

  /** Writes the next `count` steps on a new connection. Rejects if it breaks, or on an unexpected error reply. */
  write(count: number): Promise<void> {
    const end = this.steps + count;
    return this.#run(() => Math.min(PIPELINE_STEPS, end - this.steps));
  }

  /** Writes one step after the other until `work` has finished, and returns its result. `pauseMs` limits the load. */
  async writeDuring<T>(work: Promise<T>, pauseMs = 5): Promise<T> {
    let isDone = false;
    const finished = work.finally(() => {
      isDone = true;
    });
    const [result] = await Promise.all([finished, this.#run(() => (isDone ? 0 : 1), pauseMs)]);
    return result;
  }

  async #run(nextCount: () => number, pauseMs = 0): Promise<void> {
    const { password } = this.#options;
    const credentials = password === undefined ? undefined : { user: 'default', password };
    const client = await NodeClient.open({ host: '127.0.0.1', port: this.port, credentials, tls: undefined });
    try {
      for (let count = nextCount(); count > 0; count = nextCount()) {
        const steps = Array.from({ length: count }, () => this.#generator.next());
        const commands = steps.flatMap(({ database, commands }): Command[] => [['SELECT', database], ...commands]);
        await Promise.all(commands.map((command) => this.#send(client, command)));
        this.steps += count;
        if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    } finally {
      client.close();
    }
  }

  async #send(client: NodeClient, command: Command): Promise<void> {
    const reply = await client.call(...command.map((word) => (typeof word === 'number' ? `${word}` : word)));
    const replies: readonly NodeReply[] = Array.isArray(reply) ? reply : [reply];
    for (const error of replies) {
      if (!(error instanceof Error) || EXPECTED_ERROR.test(error.message)) continue;
      if (this.#options.tolerate?.test(error.message)) continue;
      throw new Error(`seed ${this.#options.seed}: ${command.join(' ').slice(0, 200)}: ${error.message}`);
    }
  }
}
