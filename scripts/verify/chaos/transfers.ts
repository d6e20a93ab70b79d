/** Moves amounts from one account to another, in one step. */
import type { Redis } from 'ioredis';

const SCRIPT = `redis.call('DECRBY', KEYS[1], ARGV[1]) return redis.call('INCRBY', KEYS[2], ARGV[1])`;

/** By `MULTI` and `EXEC`. Rejects with the first error. */
export async function moveByExec(client: Redis, from: string, to: string, amount: number): Promise<void> {
  const replies = await client.multi().decrby(from, amount).incrby(to, amount).exec();
  for (const [error] of replies ?? []) if (error !== null) throw error;
}

export async function moveByScript(client: Redis, from: string, to: string, amount: number): Promise<void> {
  await client.eval(SCRIPT, 2, from, to, amount);
}

/** A part of a transaction can remain if several nodes die at once. So that happens between transfers. */
export class TransferGate {
  readonly #underWay = new Set<Promise<unknown>>();
  #isClosed = false;

  /** Runs a transfer, unless the gate is closed. */
  async pass(transfer: () => Promise<unknown>): Promise<void> {
    if (this.#isClosed) return;
    const running = transfer();
    this.#underWay.add(running);
    await running.finally(() => this.#underWay.delete(running));
  }

  async between(happens: () => Promise<unknown>): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#underWay);
    await happens();
    this.#isClosed = false;
  }
}
