/** Sends the requests of one connection, and records them as operations. Requests of one instant form a pipeline. */
import { type Command, itemsOf, type Reply } from '../client.js';
import type { Words } from './model-database.js';
import type { Operation } from './operation.js';
import { normalized } from './redis-model.js';

/** A simulated client, or an adapter for a real one. */
export interface RecordedClient {
  mixesTypes?: boolean;
  call(...command: Command): Promise<RecordedReply>;
  multi(commands: readonly Command[]): Promise<RecordedReply>;
}
export type RecordedReply = Pick<Reply, 'raw' | 'sentUs' | 'endedUs'> & { readonly machine: { readonly host: string } };

export class Recorder {
  #sequence = 0;

  constructor(
    private readonly client: RecordedClient,
    private readonly name: string,
    private readonly history: Operation[],
  ) {
    client.mixesTypes = true;
  }

  command(words: Words): Promise<unknown> {
    return this.#record(
      { form: words[0] === 'WATCH' ? 'watch' : 'command', commands: [words] },
      this.client.call(...words),
    );
  }

  transaction(commands: readonly Words[], watched?: Words): Promise<unknown> {
    return this.#record({ form: 'transaction', commands, watched }, this.client.multi(commands));
  }

  script(commands: readonly Words[], script: Command): Promise<unknown> {
    return this.#record({ form: 'script', commands }, this.client.call(...script));
  }

  async #record(
    request: Pick<Operation, 'form' | 'commands' | 'watched'>,
    reply: Promise<RecordedReply>,
  ): Promise<unknown> {
    const { form, commands } = request;
    const sequence = ++this.#sequence;
    const { raw, sentUs, endedUs, machine } = await reply;
    const items = form === 'command' || form === 'watch' || raw instanceof Error ? [raw] : itemsOf(raw);
    const replies =
      form === 'transaction' && raw === null ? null : items.map((item, at) => normalized(commands[at], item));
    this.history.push({ ...request, connection: `${this.name}@${machine.host}`, sequence, sentUs, endedUs, replies });
    return raw;
  }
}
