/**
 * Clients that use strict keys through all nodes. They set and get values, append to strings and lists inside and
 * outside transactions, pop from a queue, and take expiring locks. `linearizability.ts` checks their replies.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { newestDot } from '../../../cluster/versioning/encoded.js';
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import { failureText } from '../../../server/commands/errors.js';
import type { Outcome } from '../checkers/leader-checks.js';
import {
  checkLinearizable,
  checkSerializable,
  type ListOp,
  type RegisterOp,
  type Timed,
} from '../checkers/linearizability.js';
import { call, sendTo } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import type { SmallCluster } from '../fixtures/small-cluster.js';
import type { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

const CLIENTS = 8;
const THINK_US_MAX = 30_000;
/** After this time without a reply, a client sends its next request concurrently. */
const TIMEOUT_US = 200_000;
const LOCK_MS_MAX = 300;

const REGISTERS = ['r0', 'r1', 'r2'];
/** Keys starting with `l` are lists; the others are strings. */
const LISTS = ['t0', 't1', 't2', 't3', 'l0', 'l1'];
const QUEUE = 'q';
const LOCKS = ['k0', 'k1'];

/** The reply is only meaningful if the outcome is `done`. */
type Ended<T> = Timed & { readonly reply: T | undefined };

export class StrictClients {
  /** Failure counts by error text. */
  readonly failures = new Map<string, number>();
  readonly #registers: RegisterOp[] = [];
  readonly #lists: ListOp[] = [];
  readonly #pushes: Ended<string>[] = [];
  readonly #pops: Ended<string>[] = [];
  /** Observations of the locks: the holder, and the version counter as the reply. */
  readonly #locks: (Ended<number> & { readonly key: string; readonly holder: string })[] = [];
  readonly #ends: Timed[] = [];
  #lastToken = 0;

  constructor(private readonly small: SmallCluster) {}

  get done(): number {
    return this.#ends.filter(({ outcome }) => outcome === 'done').length;
  }

  /** The longest that a request has taken, in µs. */
  get longestUs(): number {
    return this.#ends.reduce((longest, { start, end }) => Math.max(longest, end - start), 0);
  }

  /** Starts the clients, which run until the simulation ends. */
  begin(rng: Prng): void {
    for (let client = 0; client < CLIENTS; client++) void this.#work(rng.fork());
  }

  /** Returns the violations found. All nodes must be up, and the caller must drive the scheduler. */
  async check(rng: Prng): Promise<string[]> {
    const final = new Map<string, readonly string[]>();
    for (const key of [...LISTS, QUEUE]) {
      const { reply, outcome } = await this.#run(rng, reading(key));
      if (outcome !== 'done') return [`unread: ${key} at the end: ${[...this.failures.keys()].at(-1)}`];
      final.set(key, tokensOf(reply));
    }
    for (const key of REGISTERS) await this.#register(rng, key, false);
    return [
      ...checkLinearizable(this.#registers),
      ...checkSerializable(this.#lists, final),
      ...this.#checkQueue(final.get(QUEUE) ?? []),
      ...this.#checkLocks(),
    ];
  }

  async #work(rng: Prng): Promise<void> {
    const acts = [
      () => this.#register(rng, rng.pick(REGISTERS), rng.chance(0.4)),
      () => this.#register(rng, rng.pick(REGISTERS), rng.chance(0.4)),
      () => this.#singleCommand(rng, rng.pick(LISTS)),
      () => this.#singleCommand(rng, rng.pick(LISTS)),
      () => this.#transaction(rng),
      () => this.#transaction(rng),
      () => this.#queue(rng),
      () => this.#lock(rng, rng.pick(LOCKS)),
    ];
    while (!this.small.isOver) {
      await Promise.race([rng.pick(acts)(), this.#sleep(TIMEOUT_US)]);
      await this.#sleep(rng.below(THINK_US_MAX));
    }
  }

  async #register(rng: Prng, key: string, writes: boolean): Promise<void> {
    const token = this.#token();
    const ended = await this.#run(rng, writes ? ['set', key, token] : ['get', key]);
    this.#registers.push({ ...ended, key, writes, value: writes ? token : (ended.reply ?? '') });
  }

  async #singleCommand(rng: Prng, key: string): Promise<void> {
    if (rng.chance(0.6)) {
      const ended = await this.#run(rng, reading(key));
      this.#lists.push({ ...ended, seen: new Map([[key, tokensOf(ended.reply)]]), added: new Map() });
    } else {
      const token = this.#token();
      this.#lists.push({
        ...(await this.#run(rng, adding(key, token))),
        seen: new Map(),
        added: new Map([[key, token]]),
      });
    }
  }

  async #transaction(rng: Prng): Promise<void> {
    const keys = [...new Set([rng.pick(LISTS), rng.pick(LISTS), rng.pick(LISTS)])];
    const added = new Map(keys.filter(() => rng.chance(0.5)).map((key) => [key, this.#token()]));
    const seen = new Map<string, readonly string[]>();
    // Sometimes leave the last key undeclared, as a script may.
    const named = keys.length > 1 && rng.chance(0.2) ? keys.slice(0, -1) : keys;
    const ended = await this.#request(rng, (node, end) => {
      const session = node.openSession();
      const wanted = named.map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
      const run = async (within: Keys): Promise<void> => {
        for (const key of keys) seen.set(key, tokensOf(await call(within, ...reading(key))));
        for (const [key, token] of added) await call(within, ...adding(key, token));
      };
      session.transact(
        wanted,
        (within, ran) => void run(within).then(ran),
        (failure) => end(errorOf(failure), undefined),
        true,
      );
    });
    this.#lists.push({ ...ended, seen, added });
  }

  async #queue(rng: Prng): Promise<void> {
    const token = this.#token();
    if (rng.chance(0.55)) this.#pushes.push({ ...(await this.#run(rng, ['rpush', QUEUE, token])), reply: token });
    else this.#pops.push(await this.#run(rng, ['lpop', QUEUE]));
  }

  /** Reads a lock, sometimes after trying to acquire it with an expiry based on the node's clock. */
  async #lock(rng: Prng, key: string): Promise<void> {
    const [value, forMs, takes] = [Buffer.from(this.#token()), rng.below(LOCK_MS_MAX), rng.chance(0.3)];
    let holder = '';
    const ended = await this.#request<number>(rng, (node, end, nowMs) => {
      const session = node.openSession();
      const address = session.addressOf(DB, Buffer.from(key));
      const expiryMs = Math.round(nowMs + forMs);
      const how = { condition: 'absent', keepExpiry: false, context: undefined, returnsPrevious: false } as const;
      if (takes) session.modify(address, { kind: 'set', ...how, expiryMs, value }, undefined, () => undefined);
      let counter = 0;
      session.get(address, undefined, (_state, failure, object) => {
        const [shown] = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, 0);
        [holder, counter] = [shown?.value.toString() ?? '', object === undefined ? 0 : newestDot(object).counter];
        end(errorOf(failure), counter);
      });
    });
    if (ended.outcome === 'done') this.#locks.push({ ...ended, key, holder });
  }

  #checkQueue(left: readonly string[]): string[] {
    const popped = this.#pops.flatMap(({ outcome, reply = '' }) =>
      outcome === 'done' && /^\d/.test(reply) ? reply : [],
    );
    const found = new Set([...popped, ...left]);
    const missing = this.#pushes.filter(({ outcome, reply = '' }) => outcome === 'done' && !found.has(reply));
    const refused = this.#pushes.filter(({ outcome, reply = '' }) => outcome === 'nothing' && found.has(reply));
    return [
      ...(found.size < popped.length + left.length ? ['twice: an element of the queue'] : []),
      ...(missing.length > this.#pops.filter(({ outcome }) => outcome === 'unknown').length
        ? [`lost: ${missing[0]?.reply} of the queue`]
        : []),
      ...refused.map(({ reply }) => `refused, but there: ${reply} of the queue`),
    ];
  }

  /** Checks that a holder never reappears after its lock was seen free or with a higher version counter. */
  #checkLocks(): string[] {
    return [...Map.groupBy(this.#locks, ({ key }) => key)].flatMap(([key, observations]) =>
      observations.flatMap(({ holder, start, reply = 0 }) => {
        const first = Math.min(...observations.flatMap((each) => (each.holder === holder ? each.end : [])));
        const isLater = (each: Ended<number>): boolean => each.start > first || (each.reply ?? 0) > reply;
        const between =
          holder !== '' && observations.find((each) => each.holder !== holder && each.end < start && isLater(each));
        return between ? `came back: ${key} of ${holder} at ${start}, after '${between.holder}' at ${between.end}` : [];
      }),
    );
  }

  #token(): string {
    return `${++this.#lastToken}`;
  }

  #sleep(us: number): Promise<void> {
    return new Promise((resolve) => void this.small.scheduler.after(us, undefined, resolve));
  }

  #run(rng: Prng, words: readonly string[]): Promise<Ended<string>> {
    return this.#request(
      rng,
      (node, end) => void sendTo(node, words).then((reply) => end(isFailure(reply) ? reply : undefined, reply)),
      words.join(' '),
    );
  }

  /** Sends a request to a random running node. */
  async #request<T>(
    rng: Prng,
    send: (node: ClusterNode, end: (failure: string | undefined, reply: T) => void, nowMs: number) => void,
    what = 'a request',
  ): Promise<Ended<T>> {
    const { machines, scheduler, trace } = this.small;
    const start = scheduler.nowUs;
    const open = machines.filter(
      ({ node, status }) => node !== undefined && (this.small.isOver ? status === 'in' : status !== 'out'),
    );
    if (open.length === 0) return { by: 'nobody', start, end: start, outcome: 'nothing', reply: undefined };
    const machine = rng.pick(open);
    const answer = await new Promise<{ failure: string | undefined; reply: T } | undefined>((resolve) =>
      this.small.atNode(
        machine,
        (node, end) => send(node, (failure, reply) => end({ failure, reply }), machine.nowMs),
        resolve,
      ),
    );
    const { failure, reply } = answer ?? {};
    // Ignore failures from a stopping node: a real server disconnects its clients first.
    if (failure !== undefined && machine.node !== undefined)
      this.failures.set(failure, (this.failures.get(failure) ?? 0) + 1);
    const known: Outcome =
      failure === undefined ? 'done' : failure.endsWith('may still persist') ? 'unknown' : 'nothing';
    const ended = {
      by: machine.host,
      start,
      end: scheduler.nowUs,
      outcome: answer === undefined ? 'unknown' : known,
      reply,
    };
    trace.line(machine.host, `${what} of ${start}: ${failure ?? ended.outcome}`);
    this.#ends.push(ended);
    return ended;
  }
}

function adding(key: string, token: string): readonly string[] {
  return key.startsWith('t') ? ['append', key, `${token} `] : ['rpush', key, token];
}

function reading(key: string): readonly string[] {
  return key.startsWith('t') ? ['get', key] : ['lrange', key, '0', '-1'];
}

function tokensOf(reply = ''): string[] {
  return reply.split(' ').filter((word) => /^\d/.test(word));
}

function errorOf(failure: Failure | undefined): string | undefined {
  return failure && `-${failureText(failure)}`;
}
