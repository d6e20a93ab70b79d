/**
 * Clients of strict keys, at all nodes. They set and get values, add to strings and lists alone and in transactions, pop from a queue, and take
 * locks that expire. `one-server.ts` judges what they were told.
 */

import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { mayHaveWritten } from '../../cluster/quorum/outcome.js';
import type { Session } from '../../cluster/routing/session.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { newestDot } from '../../cluster/versioning/encoded.js';
import { foldSiblings } from '../../cluster/versioning/folded.js';
import { runCommand } from './command.js';
import { grouped, type Outcome } from './lead-record.js';
import { type ListsUse, type RegisterUse, type Timed, wrongLists, wrongRegisters } from './one-server.js';
import type { Prng } from './prng.js';
import { DB } from './row-name.js';
import type { SmallCluster } from './small-cluster.js';

const CLIENTS = 8;
const THINK_US_MAX = 30_000;
/** Who has no answer after so long asks for something else beside it. */
const PATIENCE_US = 200_000;
const LOCK_MS_MAX = 300;

const REGISTERS = ['r0', 'r1', 'r2'];
/** Those with an l are lists, the others strings. */
const LISTS = ['t0', 't1', 't2', 't3', 'l0', 'l1'];
const QUEUE = 'q';
const LOCKS = ['k0', 'k1'];

/** `told` is of use only where it is done. */
type Ended<T> = Timed & { readonly told: T | undefined };

export class StrictClients {
  /** How often each failure was answered, by its reason. */
  readonly failures = new Map<string, number>();
  readonly #registers: RegisterUse[] = [];
  readonly #lists: ListsUse[] = [];
  readonly #pushes: Ended<string>[] = [];
  readonly #pops: Ended<string>[] = [];
  /** What was seen of each lock: its holder, and the number of that. */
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

  /** They work until the run is over. */
  begin(chance: Prng): void {
    for (let client = 0; client < CLIENTS; client++) void this.#work(chance.fork());
  }

  /** What is wrong, in words. All nodes are up, and somebody else runs the scheduler. */
  async judge(chance: Prng): Promise<string[]> {
    const final = new Map<string, readonly string[]>();
    for (const key of [...LISTS, QUEUE]) {
      const { told, outcome } = await this.#ask<readonly string[]>(chance, (session, end) =>
        readList(session, key, end),
      );
      if (outcome !== 'done') return [`unread: ${key} at the end: ${[...this.failures.keys()].at(-1)}`];
      final.set(key, told ?? []);
    }
    for (const key of REGISTERS) await this.#register(chance, key, false);
    return [
      ...wrongRegisters(this.#registers),
      ...wrongLists(this.#lists, final),
      ...this.#wrongQueue(final.get(QUEUE) ?? []),
      ...this.#wrongLocks(),
    ];
  }

  async #work(chance: Prng): Promise<void> {
    const acts = [
      () => this.#register(chance, chance.pick(REGISTERS), chance.chance(0.4)),
      () => this.#register(chance, chance.pick(REGISTERS), chance.chance(0.4)),
      () => this.#alone(chance, chance.pick(LISTS)),
      () => this.#alone(chance, chance.pick(LISTS)),
      () => this.#together(chance),
      () => this.#together(chance),
      () => this.#queue(chance),
      () => this.#lock(chance, chance.pick(LOCKS)),
    ];
    while (!this.small.isOver) {
      await Promise.race([chance.pick(acts)(), this.#pass(PATIENCE_US)]);
      await this.#pass(chance.below(THINK_US_MAX));
    }
  }

  async #register(chance: Prng, key: string, writes: boolean): Promise<void> {
    const token = this.#token();
    const ended = await this.#run(chance, writes ? ['set', key, token] : ['get', key]);
    this.#registers.push({ ...ended, key, writes, value: writes ? token : (ended.told ?? '') });
  }

  async #alone(chance: Prng, key: string): Promise<void> {
    if (chance.chance(0.6)) {
      const ended = await this.#ask<readonly string[]>(chance, (session, end) => readList(session, key, end));
      this.#lists.push({ ...ended, seen: new Map([[key, ended.told ?? []]]), added: new Map() });
    } else {
      const token = this.#token();
      this.#lists.push({
        ...(await this.#run(chance, adding(key, token))),
        seen: new Map(),
        added: new Map([[key, token]]),
      });
    }
  }

  async #together(chance: Prng): Promise<void> {
    const keys = [...new Set([chance.pick(LISTS), chance.pick(LISTS), chance.pick(LISTS)])];
    const added = new Map(keys.filter(() => chance.chance(0.5)).map((key) => [key, this.#token()]));
    const seen = new Map<string, readonly string[]>();
    // As in a script, the last key may not be named.
    const named = keys.length > 1 && chance.chance(0.2) ? keys.slice(0, -1) : keys;
    const ended = await this.#ask(chance, (session, end) => {
      const wanted = named.map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
      const run = async (within: Keys): Promise<void> => {
        for (const key of keys)
          seen.set(key, await new Promise((told) => readList(within, key, (_failure, all) => told(all))));
        for (const [key, token] of added) await new Promise((told) => runCommand(within, adding(key, token), told));
      };
      session.transact(
        wanted,
        (within, ran) => void run(within).then(ran),
        (failure) => end(failure, undefined),
        true,
      );
    });
    this.#lists.push({ ...ended, seen, added });
  }

  async #queue(chance: Prng): Promise<void> {
    const token = this.#token();
    if (chance.chance(0.55)) this.#pushes.push({ ...(await this.#run(chance, ['rpush', QUEUE, token])), told: token });
    else this.#pops.push(await this.#run(chance, ['lpop', QUEUE]));
  }

  /** Tries to take it, by the clock of its node, or only looks. */
  async #lock(chance: Prng, key: string): Promise<void> {
    const [value, forMs, takes] = [Buffer.from(this.#token()), chance.below(LOCK_MS_MAX), chance.chance(0.3)];
    let holder = '';
    const ended = await this.#ask<number>(chance, (session, end, nowMs) => {
      const address = session.addressOf(DB, Buffer.from(key));
      const expiryMs = Math.round(nowMs + forMs);
      const how = { condition: 'absent', keepExpiry: false, context: undefined, returnsPrevious: false } as const;
      if (takes) session.modify(address, { kind: 'set', ...how, expiryMs, value }, undefined, () => undefined);
      let counter = 0;
      session.get(address, undefined, (_state, failure, object) => {
        const [shown] = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, 0);
        [holder, counter] = [shown?.value.toString() ?? '', object === undefined ? 0 : newestDot(object).counter];
        end(failure, counter);
      });
    });
    if (ended.outcome === 'done') this.#locks.push({ ...ended, key, holder });
  }

  #wrongQueue(left: readonly string[]): string[] {
    const popped = this.#pops.flatMap(({ outcome, told = '' }) => (outcome === 'done' && /^\d/.test(told) ? told : []));
    const found = new Set([...popped, ...left]);
    const missing = this.#pushes.filter(({ outcome, told = '' }) => outcome === 'done' && !found.has(told));
    const refused = this.#pushes.filter(({ outcome, told = '' }) => outcome === 'nothing' && found.has(told));
    return [
      ...(found.size < popped.length + left.length ? ['twice: an element of the queue'] : []),
      ...(missing.length > this.#pops.filter(({ outcome }) => outcome === 'unknown').length
        ? [`lost: ${missing[0]?.told} of the queue`]
        : []),
      ...refused.map(({ told }) => `refused, but there: ${told} of the queue`),
    ];
  }

  /** A lock that was seen free, or with a higher number, never comes back. */
  #wrongLocks(): string[] {
    return [...grouped(this.#locks, ({ key }) => key)].flatMap(([key, looks]) =>
      looks.flatMap(({ holder, start, told = 0 }) => {
        const first = Math.min(...looks.flatMap((each) => (each.holder === holder ? each.end : [])));
        const isLater = (each: Ended<number>): boolean => each.start > first || (each.told ?? 0) > told;
        const between =
          holder !== '' && looks.find((each) => each.holder !== holder && each.end < start && isLater(each));
        return between ? `came back: ${key} of ${holder} at ${start}, after '${between.holder}' at ${between.end}` : [];
      }),
    );
  }

  #token(): string {
    return `${++this.#lastToken}`;
  }

  #pass(us: number): Promise<void> {
    return new Promise((resolve) => void this.small.scheduler.after(us, undefined, resolve));
  }

  #run(chance: Prng, words: readonly string[]): Promise<Ended<string>> {
    return this.#ask(chance, (session, end) => runCommand(session, words, end), words.join(' '));
  }

  /** Asks any node that runs. */
  async #ask<T>(
    chance: Prng,
    send: (session: Session, end: (failure: Failure | undefined, told: T) => void, nowMs: number) => void,
    what = 'a request',
  ): Promise<Ended<T>> {
    const { machines, scheduler, trace } = this.small;
    const start = scheduler.nowUs;
    const open = machines.filter(
      ({ node, standing }) => node !== undefined && (this.small.isOver ? standing === 'in' : standing !== 'out'),
    );
    if (open.length === 0) return { by: 'nobody', start, end: start, outcome: 'nothing', told: undefined };
    const machine = chance.pick(open);
    const answer = await new Promise<{ failure: Failure | undefined; told: T } | undefined>((resolve) =>
      this.small.ask(
        machine,
        (session, end) => send(session, (failure, told) => end({ failure, told }), machine.nowMs),
        resolve,
      ),
    );
    const { failure, told } = answer ?? {};
    const reason = failure && `${failure.code} ${'reason' in failure ? failure.reason : ''}`;
    // A server that stops sends its clients away first.
    if (reason !== undefined && machine.node !== undefined)
      this.failures.set(reason, (this.failures.get(reason) ?? 0) + 1);
    const known: Outcome = failure === undefined ? 'done' : mayHaveWritten(failure) ? 'unknown' : 'nothing';
    const ended = {
      by: machine.host,
      start,
      end: scheduler.nowUs,
      outcome: answer === undefined ? 'unknown' : known,
      told,
    };
    trace.line(machine.host, `${what} of ${start}: ${reason ?? ended.outcome}`);
    this.#ends.push(ended);
    return ended;
  }
}

function adding(key: string, token: string): readonly string[] {
  return key.startsWith('t') ? ['append', key, `${token} `] : ['rpush', key, token];
}

function readList(
  keys: Keys,
  key: string,
  done: (failure: Failure | undefined, tokens: readonly string[]) => void,
): void {
  runCommand(keys, key.startsWith('t') ? ['get', key] : ['lrange', key, '0', '-1'], (failure, told) =>
    done(
      failure,
      told.split(' ').filter((word) => /^\d/.test(word)),
    ),
  );
}
