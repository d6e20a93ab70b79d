import { openClient } from '../../scripts/harness/processes/send-command.js';
import { pause } from '../../scripts/harness/processes/wait.js';
import { NotRespError, type TextClient } from '../../server/client/node-client.js';
import type { Prng } from '../simulation/world/prng.js';

const KEYS = 20;
const ROUND_PAUSE_MS = 3;
/** A request with no reply after this time counts as lost. */
const REPLY_TIMEOUT_MS = 60_000;
/**
 * How long a failed write may still take effect. A node that stalls in the middle of the write completes it later,
 * overriding writes made in the meantime.
 */
const LATE_MS = 5_000;

type Reply = string | number | null | Error | Reply[];

export interface VerifierReport {
  readonly answered: number;
  /** Number of requests that failed with an availability error, such as NOREPLICAS. */
  readonly refused: number;
  /** The message of the last availability error. */
  readonly lastRefusal: string;
  readonly worstMs: number;
  readonly failures: readonly string[];
}

/**
 * A well-behaved client that verifies every reply: it must read its own writes, whatever other clients do. A failed
 * write may or may not have taken effect.
 */
export class VerifyingClient {
  #answered = 0;
  #refused = 0;
  #worstMs = 0;
  readonly #failures: string[] = [];
  /** The values that each key may have. */
  readonly #possible = new Map<string, Set<string | null>>();
  /** The failed writes of each key, with the time until which they may still take effect. */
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
        if (!this.#stopped || error instanceof NotRespError) this.#fail(error.message);
      },
    );
  }

  static async open(port: number, prng: Prng, prefix: string): Promise<VerifyingClient> {
    return new VerifyingClient(await openClient(port), prng, prefix);
  }

  get report(): VerifierReport {
    const refusals = this.#refused > 0 ? ` (${this.#lastRefusal})` : '';
    const failures = this.#failures.map((failure) => `verifying client: ${failure}${refusals}`);
    return {
      answered: this.#answered,
      refused: this.#refused,
      lastRefusal: this.#lastRefusal,
      worstMs: this.#worstMs,
      failures,
    };
  }

  /** Runs until `stop` is called or a check fails. */
  async run(): Promise<void> {
    while (!this.#stopped && this.#failures.length === 0) {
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
        // The reply is predictable only if no failed write has left the key's value uncertain.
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
    const reply = await this.#send(words);
    const late = (this.#late.get(key) ?? []).filter(({ untilMs }) => untilMs > startMs);
    if (reply instanceof Error) {
      const before = this.#possible.get(key) ?? new Set([null]);
      this.#possible.set(key, new Set([...before, value]));
      this.#late.set(key, [...late, { value, untilMs: performance.now() + LATE_MS }]);
      this.#handleError(words, reply);
      return;
    }
    if (expected !== undefined && reply !== expected) this.#reportWrongReply(words, reply);
    this.#possible.set(key, new Set([value, ...late.map((refused) => refused.value)]));
    this.#late.set(key, late);
  }

  async #check(words: string[], isRight: (reply: Reply) => boolean): Promise<void> {
    const reply = await this.#send(words);
    if (reply instanceof Error) this.#handleError(words, reply);
    else if (!isRight(reply)) this.#reportWrongReply(words, reply);
  }

  #handleError(words: readonly string[], error: Error): void {
    if (/^(?:INDOUBT|NOREPLICAS|CLUSTERDOWN|TRYAGAIN|BUSY)/.test(error.message)) {
      this.#refused++;
      this.#lastRefusal = error.message;
    } else if (!this.#stopped) this.#reportWrongReply(words, error);
  }

  #reportWrongReply(words: readonly string[], reply: Reply): void {
    const shown = reply instanceof Error ? reply.message : JSON.stringify(reply);
    const known = [...(this.#possible.get(words[1] ?? '') ?? [])].map((value) => value?.slice(0, 20) ?? 'nothing');
    this.#fail(
      `${words.join(' ').slice(0, 60)} returned ${shown?.slice(0, 200)}; possible values: ${known.join(', ')}`,
    );
  }

  #fail(text: string): void {
    this.#failures.push(text);
  }

  async #send(words: readonly string[]): Promise<Reply> {
    const startMs = performance.now();
    const late = setTimeout(() => {
      this.#fail(`${words[0]} got no reply within ${REPLY_TIMEOUT_MS} ms`);
      this.client.close();
    }, REPLY_TIMEOUT_MS);
    const reply = (await this.client.call(...words).catch((error) => error)) as Reply;
    clearTimeout(late);
    this.#answered++;
    this.#worstMs = Math.max(this.#worstMs, performance.now() - startMs);
    return reply;
  }
}
