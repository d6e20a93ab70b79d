/** A simulated client connection. It sends RESP bytes, and never reconnects or retries. */
import RedisParser from 'redis-parser';
import { encodeCommand } from '../../../server/protocol/resp/encode-command.js';
import type { Machine } from '../world/machine.js';
import type { Scheduler } from '../world/scheduler.js';
import { SimulatedSocket } from './client-socket.js';
import type { RunningServer } from './server-cluster.js';

const DELAY_US = 100;
const REFUSED = /^(?:NOREPLICAS|CLUSTERDOWN|TRYAGAIN) /;
const PUSHES = ['message', 'pmessage', 'smessage', 'invalidate'];
const LOST = 'the connection was lost';

export type Command = readonly (string | number)[];

/** `refused` promises that nothing was written. After `unknown`, the command took effect once or not at all. */
export type Outcome = 'ok' | 'refused' | 'unknown';

export interface Reply {
  readonly command: Command;
  readonly machine: Machine;
  readonly outcome: Outcome;
  /** Undefined unless the outcome is `ok`. */
  readonly value: unknown;
  /** The reply as it was parsed, including any errors. */
  readonly raw: unknown;
  /** The error reply, or the first error within an array. */
  readonly error: string | undefined;
  /** Whether the connection ended before the reply. */
  readonly isLost: boolean;
  readonly mixesTypes: boolean;
  readonly racesUnorderedWrite: boolean;
  readonly sentUs: number;
  readonly endedUs: number;
}

interface Pending {
  readonly command: Command;
  readonly sentUs: number;
  readonly resolve: (reply: Reply) => void;
}

export class Client {
  readonly machine: Machine;
  /** Receives the messages that answer no request. Only a client that sets it may use RESP3. */
  onPush: ((push: unknown[]) => void) | undefined;
  /** Whether the workload provokes type errors, and checks them itself. */
  mixesTypes = false;
  /** Whether a write that no leader has ordered may still be on its way to a replica of this client's key. */
  racesUnorderedWrite = false;
  readonly #socket: SimulatedSocket;
  readonly #pending: Pending[] = [];
  #isClosed = false;

  /** `onReply` sees every reply before its sender does. */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly server: RunningServer,
    private readonly onReply: (reply: Reply) => void,
  ) {
    this.machine = server.machine;
    const parser = new RedisParser({
      returnReply: (value) => this.#received(value),
      returnError: (error) => this.#received(error),
    });
    this.#socket = new SimulatedSocket((bytes) =>
      server.process.output(() =>
        scheduler.after(DELAY_US, undefined, () =>
          bytes === undefined ? this.#lost() : parser.execute(this.onPush ? asResp2(bytes) : bytes),
        ),
      ),
    );
    server.process.incarnation.onExit.push(() => scheduler.after(DELAY_US, undefined, () => this.#lost()));
    this.#atServer(() => server.accept(this.#socket));
  }

  /** The oldest command without a reply. */
  get awaited(): Command | undefined {
    return this.#pending[0]?.command;
  }

  async call(...command: Command): Promise<Reply> {
    return (await this.pipeline([command]))[0];
  }

  /** Sends the commands in one chunk. */
  pipeline(commands: readonly Command[]): Promise<Reply[]> {
    const sentUs = this.scheduler.nowUs;
    const replies = commands.map(
      (command) => new Promise<Reply>((resolve) => this.#pending.push({ command, sentUs, resolve })),
    );
    const bytes = Buffer.concat(
      commands.map((command) => encodeCommand(command.map((word) => (Buffer.isBuffer(word) ? word : `${word}`)))),
    );
    if (this.#isClosed) this.#lost();
    else this.#atServer(() => this.#socket.destroyed || this.#socket.push(bytes));
    return Promise.all(replies);
  }

  /** Sends the commands between `MULTI` and `EXEC`, and returns the reply to `EXEC`. */
  async multi(commands: readonly Command[]): Promise<Reply> {
    return (await this.pipeline([['MULTI'], ...commands, ['EXEC']]))[commands.length + 1];
  }

  close(): void {
    this.#atServer(() => this.#socket.destroy());
  }

  /** Sends a FIN, which the server notices only while it reads. */
  end(): void {
    this.#atServer(() => this.#socket.push(null));
  }

  #atServer(action: () => void): void {
    const { incarnation, servesWhilePaused } = this.server.process;
    this.scheduler.after(DELAY_US, servesWhilePaused ? undefined : incarnation, () => incarnation.alive && action());
  }

  #received(value: unknown): void {
    if (this.onPush !== undefined && Array.isArray(value) && PUSHES.includes(value[0])) {
      this.onPush(value);
      return;
    }
    const error = [value].flat().find((item) => item instanceof Error)?.message;
    // Other commands of an `EXEC` may have taken effect, so only its own error is a refusal.
    const isRefused = value instanceof Error && REFUSED.test(value.message);
    this.#end(error === undefined ? 'ok' : isRefused ? 'refused' : 'unknown', value, error);
  }

  #lost(): void {
    this.#isClosed = true;
    while (this.#pending.length > 0) this.#end('unknown', undefined, LOST);
  }

  #end(outcome: Outcome, value: unknown, error: string | undefined): void {
    const pending = this.#pending.shift();
    if (pending === undefined) throw new Error(`${this.machine.host} sent a reply without a request: ${value}`);
    const { command, sentUs, resolve } = pending;
    const reply: Reply = {
      command,
      machine: this.machine,
      outcome,
      value: outcome === 'ok' ? value : undefined,
      raw: value,
      error,
      mixesTypes: this.mixesTypes,
      racesUnorderedWrite: this.racesUnorderedWrite,
      isLost: error === LOST,
      sentUs,
      endedUs: this.scheduler.nowUs,
    };
    this.onReply(reply);
    resolve(reply);
  }
}

/** The parser knows only RESP2. The bytes must be whole lines, and no value may begin like a RESP3 type. */
function asResp2(bytes: Buffer): Buffer {
  const text = bytes
    .toString('latin1')
    .replaceAll(/^[>~]/gm, '*')
    .replaceAll(/^,/gm, '+')
    .replaceAll(/^_$/gm, () => '$-1')
    .replaceAll(/^%(\d+)/gm, (_, pairs) => `*${2 * pairs}`);
  return Buffer.from(text, 'latin1');
}

/** The items of an array reply. Empty for nil or an error. */
export function itemsOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}

export function stringsOf(value: unknown): string[] {
  return itemsOf(value).map(String);
}

/** Splits a string that was built by appending `token,` repeatedly. */
export function tokensOf(value: unknown): string[] {
  return typeof value === 'string' ? value.split(',').slice(0, -1) : [];
}
