import { openClient } from '../../scripts/harness/processes/send-command.js';
import { pause } from '../../scripts/harness/processes/wait.js';
import { NotRespError, type TextClient } from '../../server/client/node-client.js';
import type { Prng } from '../simulation/prng.js';

const KEYS = 20;
const ROUND_PAUSE_MS = 3;
/** If a client has no reply after this time, the node has forgotten it. */
const ANSWER_MS = 60_000;
/**
 * How long a refused write may still take effect. A node that has begun it and is then frozen goes on with it
 * afterwards, and it is then newer than other writes.
 */
const LATE_MS = 5_000;

type Reply = string | number | null | Error | Reply[];

/** What the well-behaved client has seen. */
export interface GuardReport {
  readonly answered: number;
  /** Refused with an error that says that replicas did not answer. */
  readonly refused: number;
  /** What the last of them said. */
  readonly lastRefusal: string;
  readonly worstMs: number;
  readonly faults: readonly string[];
}

/**
 * A well-behaved client that checks all replies: its writes must be there, whatever others do. A refused write may have
 * taken effect or not.
 */
export class Guard {
  #answered = 0;
  #refused = 0;
  #worstMs = 0;
  readonly #faults: string[] = [];
  /** The values that each key may have. */
  readonly #possible = new Map<string, Set<string | null>>();
  /** Refused writes of each key, and until when they may still take effect, in ms. */
  readonly #late = new Map<string, { readonly value: string | null; readonly untilMs: number }[]>();
  #stopped = false;
  #serial = 0;
  #lastRefusal = '';

  private constructor(
    private readonly client: TextClient,
    private readonly prng: Prng,
    private readonly prefix: string,
  ) {
    client.listen(
      () => undefined,
      (error) => {
        if (!this.#stopped || error instanceof NotRespError) this.#fault(error.message);
      },
    );
  }

  static async open(port: number, prng: Prng, prefix: string): Promise<Guard> {
    return new Guard(await openClient(port), prng, prefix);
  }

  get report(): GuardReport {
    const refusals = this.#refused > 0 ? ` (${this.#lastRefusal})` : '';
    const faults = this.#faults.map((fault) => `a client that behaves: ${fault}${refusals}`);
    return {
      answered: this.#answered,
      refused: this.#refused,
      lastRefusal: this.#lastRefusal,
      worstMs: this.#worstMs,
      faults,
    };
  }

  /** Runs until `stop`, or until something is wrong. */
  async run(): Promise<void> {
    while (!this.#stopped && this.#faults.length === 0) {
      await this.#round();
      await pause(ROUND_PAUSE_MS);
    }
    this.client.close();
  }

  stop(): void {
    this.#stopped = true;
  }

  async #round(): Promise<void> {
    const key = `${this.prefix}:${this.prng.below(KEYS)}`;
    const value = `${this.#serial++}:${'v'.repeat(this.prng.below(200))}`;
    switch (this.prng.below(5)) {
      case 0:
        return this.#write(key, value, 'OK', ['SET', key, value]);
      case 1: {
        // Whether the key existed is known only if no write of it was refused.
        const known = this.#possible.get(key) ?? new Set([null]);
        const expected = known.size > 1 ? undefined : known.has(null) ? 0 : 1;
        return this.#write(key, null, expected, ['DEL', key]);
      }
      case 2:
        return this.#check(['ECHO', value], (reply) => reply === value);
      default: {
        const known = this.#possible.get(key) ?? new Set([null]);
        return this.#check(['GET', key], (reply) => (reply === null || typeof reply === 'string') && known.has(reply));
      }
    }
  }

  async #write(key: string, value: string | null, expected: Reply | undefined, words: string[]): Promise<void> {
    const startMs = performance.now();
    const reply = await this.#ask(words);
    const late = (this.#late.get(key) ?? []).filter(({ untilMs }) => untilMs > startMs);
    if (reply instanceof Error) {
      const before = this.#possible.get(key) ?? new Set([null]);
      this.#possible.set(key, new Set([...before, value]));
      this.#late.set(key, [...late, { value, untilMs: performance.now() + LATE_MS }]);
      this.#failed(words, reply);
      return;
    }
    if (expected !== undefined && reply !== expected) this.#wrong(words, reply);
    this.#possible.set(key, new Set([value, ...late.map((refused) => refused.value)]));
    this.#late.set(key, late);
  }

  async #check(words: string[], isRight: (reply: Reply) => boolean): Promise<void> {
    const reply = await this.#ask(words);
    if (reply instanceof Error) this.#failed(words, reply);
    else if (!isRight(reply)) this.#wrong(words, reply);
  }

  #failed(words: readonly string[], error: Error): void {
    if (/^(?:INDOUBT|NOREPLICAS|CLUSTERDOWN|TRYAGAIN|BUSY)/.test(error.message)) {
      this.#refused++;
      this.#lastRefusal = error.message;
    } else if (!this.#stopped) this.#wrong(words, error);
  }

  #wrong(words: readonly string[], reply: Reply): void {
    const shown = reply instanceof Error ? reply.message : JSON.stringify(reply);
    const known = [...(this.#possible.get(words[1] ?? '') ?? [])].map((value) => value?.slice(0, 20) ?? 'nothing');
    this.#fault(
      `${words.join(' ').slice(0, 60)} was answered with ${shown?.slice(0, 200)}; it may hold ${known.join(', ')}`,
    );
  }

  #fault(text: string): void {
    this.#faults.push(text);
  }

  async #ask(words: readonly string[]): Promise<Reply> {
    const startMs = performance.now();
    const late = setTimeout(() => {
      this.#fault(`${words[0]} had no answer for ${ANSWER_MS} ms`);
      this.client.close();
    }, ANSWER_MS);
    const reply = (await this.client.call(...words).catch((error) => error)) as Reply;
    clearTimeout(late);
    this.#answered++;
    this.#worstMs = Math.max(this.#worstMs, performance.now() - startMs);
    return reply;
  }
}
