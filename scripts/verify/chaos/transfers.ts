/** Atomic money transfers between two accounts. */
import type { Redis } from 'ioredis';

const SCRIPT = `redis.call('DECRBY', KEYS[1], ARGV[1]) return redis.call('INCRBY', KEYS[2], ARGV[1])`;

/** Transfers with `MULTI` and `EXEC`. Rejects with the first error. */
export async function moveByExec(client: Redis, from: string, to: string, amount: number): Promise<void> {
  const replies = await client.multi().decrby(from, amount).incrby(to, amount).exec();
  for (const [error] of replies ?? []) if (error !== null) throw error;
}

export async function moveByScript(client: Redis, from: string, to: string, amount: number): Promise<void> {
  await client.eval(SCRIPT, 2, from, to, amount);
}

/**
 * Suspends transfers while several nodes are killed at once, because that can leave a transaction partially applied.
 */
export class TransferGate {
  readonly #inFlight = new Set<Promise<unknown>>();
  #isClosed = false;

  /** Runs a transfer, unless the gate is closed. */
  async pass(transfer: () => Promise<unknown>): Promise<void> {
    if (this.#isClosed) return;
    const running = transfer();
    this.#inFlight.add(running);
    await running.finally(() => this.#inFlight.delete(running));
  }

  async whileClosed(action: () => Promise<unknown>): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#inFlight);
    await action();
    this.#isClosed = false;
  }
}
