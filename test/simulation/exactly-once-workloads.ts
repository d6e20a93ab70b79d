/**
 * The workloads of `exactly-once.ts`. Each operation leaves a unique trace, so the final values show how many times it
 * took effect.
 */

import type { Failure } from '../../cluster/failure.js';
import { mayHaveWritten } from '../../cluster/quorum/outcome.js';
import type { Machine } from './machine.js';
import type { Prng } from './prng.js';

export const ONE_ROW_ELEMENTS_MAX = 6;
/** Increment number i adds 4^i, and a counter has 63 bits. */
const INCREMENTS_MAX = 31;
const SET_STEP = 1_000;

/** `reply` and `failure` are both undefined if the client's node died. */
export interface Result {
  readonly reply: string | undefined;
  readonly failure: Failure | undefined;
  readonly sentUs: number;
  readonly endedUs: number;
}

/** Runs a command, or `transfer from to amount`. */
export type Send = (machine: Machine, ...words: readonly string[]) => Promise<Result>;
type Read = (...words: readonly string[]) => Promise<string>;

export interface OnceWorkload {
  prepare?(machine: Machine): Promise<unknown>;
  step(machine: Machine, random: Prng): Promise<void>;
  /** `isOrdered` means that no key can have had two leaders at once in this run. */
  violations(read: Read, isOrdered: boolean): Promise<string[]>;
}

function isInDoubt({ reply, failure }: Result): boolean {
  return reply === undefined && (failure === undefined || mayHaveWritten(failure));
}

function checkCount(what: string, result: Result, count: number): string[] {
  if (count > 1) return [`applied twice: ${what}`];
  if (result.reply !== undefined) return count === 0 ? [`lost: ${what}`] : [];
  return count === 1 && !isInDoubt(result) ? [`refused but applied: ${what}`] : [];
}

function digitOf(sum: string, at: number): number {
  return Number((BigInt(sum.replace('-', '')) >> BigInt(2 * at)) & 3n);
}

/**
 * Increments `key`. If `from` is given, each increment is a transaction that subtracts the same amount from that key.
 */
export function increments(send: Send, key: string, from?: string): OnceWorkload {
  const results = new Map<number, Result>();
  let count = 0;
  return {
    async step(machine) {
      if (count === INCREMENTS_MAX) return;
      const at = count++;
      const words = from === undefined ? ['incrby'] : ['transfer', from];
      results.set(at, await send(machine, ...words, key, String(4n ** BigInt(at))));
    },
    async violations(read, isOrdered) {
      const sums = [await read('get', key), ...(from === undefined ? [] : [await read('get', from)])];
      const wrong = sums.flatMap((sum) =>
        [...results].flatMap(([at, result]) => checkCount(`increment ${at} of ${key}`, result, digitOf(sum, at))),
      );
      if (!isOrdered) return wrong;
      if (from !== undefined && BigInt(sums[0]) !== -BigInt(sums[1])) wrong.push(`half a transfer: ${key}: ${sums}`);
      return [...wrong, ...checkOrder(key, results)];
    },
  };
}

/** Checks that in every pair of acknowledged increments, exactly one saw the other. */
function checkOrder(key: string, results: ReadonlyMap<number, Result>): string[] {
  const acknowledged = [...results].flatMap(([at, { reply }]) => (reply === undefined ? [] : { at, reply }));
  return acknowledged.flatMap((a) =>
    acknowledged
      .filter((b) => a.at < b.at && digitOf(a.reply, b.at) + digitOf(b.reply, a.at) !== 1)
      .map((b) => `wrong reply: increments ${a.at} and ${b.at} of ${key} are in no order`),
  );
}

/** Pushes and pops on a list that starts with `length` elements. */
export function queue(send: Send, key: string, length: number): OnceWorkload {
  const pushes = new Map<string, Result>();
  const pops: Result[] = [];
  let count = 0;
  const push = async (machine: Machine, howMany: number): Promise<void> => {
    const elements = Array.from({ length: howMany }, () => `e${count++}`);
    const result = await send(machine, 'RPUSH', key, ...elements);
    for (const element of elements) pushes.set(element, result);
  };
  return {
    prepare: (machine) => push(machine, length),
    async step(machine, random) {
      if (random.chance(0.6)) await push(machine, 1);
      else pops.push(await send(machine, 'LPOP', key));
    },
    async violations(read, isOrdered) {
      const left = (await read('LRANGE', key, '0', '-1')).split(' ');
      const popped = pops.map(({ reply }) => reply);
      const wrong = [...pushes].flatMap(([element, result]) => {
        const [inList, inPops] = [left, popped].map((all) => all.filter((each) => each === element).length);
        // Both sides of a partition may pop an element, and it may return if the list grows meanwhile.
        return checkCount(`${element} of ${key}`, result, isOrdered ? inList + inPops : inList || Math.min(inPops, 1));
      });
      const others = wrong.filter((each) => !each.startsWith('lost'));
      return wrong.length - others.length > pops.filter(isInDoubt).length ? wrong : others;
    },
  };
}

/** One client sets rising multiples of `SET_STEP` with plain puts, which bypass the leader. After each, a client of any node increments the key. */
export function racingSets(send: Send, key: string, writer: Machine, fallbackWrites: () => number): OnceWorkload {
  /** A read may miss a put that a fallback acknowledged, so such a put is recorded as unacknowledged. */
  const sets: Result[] = [];
  const added: Result[] = [];
  let isSetting = false;
  return {
    async step(machine) {
      if (!isSetting && writer.node !== undefined) {
        isSetting = true;
        const before = fallbackWrites();
        const result = await send(writer, 'set', key, String((sets.length + 1) * SET_STEP));
        sets.push(fallbackWrites() === before ? result : { ...result, reply: undefined });
        // A put that is in doubt may take effect after later ones.
        isSetting = isInDoubt(result);
      }
      added.push(await send(machine, 'incrby', key, '1'));
    },
    async violations(read, isOrdered) {
      const last = { reply: await read('get', key), sentUs: Number.POSITIVE_INFINITY };
      return (isOrdered ? [...added, last] : []).flatMap(({ reply, sentUs }) => {
        const min = (sets.findLastIndex((set) => set.reply !== undefined && set.endedUs <= sentUs) + 1) * SET_STEP;
        return Number(reply) < min ? `stale: ${key} was ${reply} after it was set to ${min}` : [];
      });
    },
  };
}
