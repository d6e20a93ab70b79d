/**
 * Clients on all nodes whose operations must be serialized by a leader. They transfer money with `WATCH` and `EXEC`,
 * append to strings, increment counters and take locks with `SET NX`. `leader-checks.ts` checks the results.
 */

import type { Keys } from '../../cluster/executor/keys.js';
import { type Failure, isTransient } from '../../cluster/failure.js';
import { isRetryable } from '../../cluster/quorum/outcome.js';
import type { Session } from '../../cluster/routing/session.js';
import {
  checkLocks,
  checkOperations,
  END_OF_TOKEN,
  groupBy,
  type LockHold,
  type Operation,
  type Outcome,
} from './leader-checks.js';
import type { Machine } from './machine.js';
import { pendingConvergence } from './pending-convergence.js';
import type { Prng } from './prng.js';
import { DB } from './row-name.js';
import { runCommand } from './run-handler.js';
import type { SmallCluster } from './small-cluster.js';

const INITIAL_BALANCE = 1_000;
const CLIENTS = 12;
/** Out of ten operations, how many are on accounts. */
const TRANSFERS = 4;
const THINK_US_MAX = 10_000;
const RECONNECT_US = 50_000;
const HOLD_US_MAX = 20_000;
/** A client that has had no reply for this long starts its next operation concurrently. */
const WAIT_US_MAX = 200_000;
const ANSWER_US_MAX = 60_000_000;
const POLL_US = 1_000;
const SETTLE_POLL_US = 100_000;

/** These keys span several partitions. */
const ACCOUNTS = ['a0', 'a1', 'a2', 'a3', 'a4'];
const TEXTS = ['t0', 't1', 't2', 't3'];
const NUMBERS = ['n0', 'n1', 'n2', 'n3'];
const LOCKS = ['l0', 'l1'];

/** The result of a request. Callers get undefined instead if the node died. */
interface Result {
  readonly failure?: Failure | undefined;
  readonly reply?: string | undefined;
}

export class LeaderClients {
  readonly #small: SmallCluster;
  readonly #operations: Operation[] = [];
  readonly #lockHolds: LockHold[] = [];
  readonly #violations: string[] = [];
  /** Failure counts by code. */
  readonly failures = new Map<string, number>();
  #lastToken = 0;
  #moves = 0;
  #movesInFlight = 0;
  #areMovesPaused = false;

  private constructor(small: SmallCluster) {
    this.#small = small;
  }

  /** Writes the initial balances. All nodes must be up. */
  static async open(small: SmallCluster): Promise<LeaderClients> {
    const clients = new LeaderClients(small);
    for (const key of ACCOUNTS) {
      const { failure } = await clients.#runNow('set', key, `${INITIAL_BALANCE}`);
      if (failure !== undefined) throw new Error(`${key} was not written: ${failure.code}`);
    }
    return clients;
  }

  /** Starts the clients, which run until `end`. `transfer` enables the operations on accounts. */
  begin(random: Prng, transfer = true): void {
    for (let client = 0; client < CLIENTS; client++) this.#startClient(random.fork(), transfer ? 0 : TRANSFERS);
  }

  /** Pauses money transfers and calls `action` once none is in flight. */
  async betweenTransfers(action: () => void): Promise<void> {
    this.#areMovesPaused = true;
    while (this.#movesInFlight > 0) await this.#pass(POLL_US);
    action();
    this.#areMovesPaused = false;
  }

  /** How many requests took effect. */
  get done(): number {
    return this.#moves + this.#lockHolds.length + this.#operations.filter(({ outcome }) => outcome === 'done').length;
  }

  /** Stops the clients and the faults, waits for convergence and returns the violations. */
  async end(): Promise<string[]> {
    const { violations } = this.#small;
    await this.#small.runFor(0);
    await this.#small.recover(0);
    const left = await settle(this.#small);
    return violations.length + left.length > 0 ? [...violations, ...left] : this.#checkFinalState();
  }

  #startClient(random: Prng, from: number): void {
    const next = (): void => void this.#small.scheduler.after(random.below(THINK_US_MAX), undefined, act);
    const act = (): void => {
      if (this.#small.isOver) return;
      const machine = random.pick(this.#small.machines);
      if (!isServing(machine)) this.#small.scheduler.after(RECONNECT_US, undefined, act);
      else void Promise.race([this.#act(machine, random, random.between(from, 9)), this.#pass(WAIT_US_MAX)]).then(next);
    };
    next();
  }

  async #checkFinalState(): Promise<string[]> {
    const final = new Map<string, string>();
    for (const key of [...ACCOUNTS, ...TEXTS, ...NUMBERS]) {
      const { failure, reply = '' } = await this.#runNow('get', key);
      if (failure !== undefined) return [`${key} can't be read at the end: ${failure.code}`];
      final.set(key, reply);
    }
    const sum = ACCOUNTS.reduce((all, key) => all + Number(final.get(key)), 0);
    return firstOfEach([
      ...this.#violations,
      ...(sum === ACCOUNTS.length * INITIAL_BALANCE ? [] : [`wrong sum at the end: ${sum}`]),
      ...checkOperations(this.#operations, final),
      ...checkLocks(this.#lockHolds),
    ]);
  }

  #act(machine: Machine, random: Prng, dice: number): Promise<void> {
    if (dice < 3) return this.#move(machine, random.below(ACCOUNTS.length), random.below(ACCOUNTS.length - 1));
    if (dice < TRANSFERS) return this.#sum(machine);
    if (dice < 7) return this.#add(machine, 'append', random.pick(TEXTS));
    if (dice < 9) return this.#add(machine, 'increment', random.pick(NUMBERS));
    return this.#lock(machine, random.pick(LOCKS), random);
  }

  async #add(machine: Machine, kind: Operation['kind'], key: string): Promise<void> {
    const token = `${++this.#lastToken}${END_OF_TOKEN}`;
    const startUs = this.#nowUs;
    const operation: Operation = {
      kind,
      key,
      token,
      by: machine.host,
      startUs,
      endUs: startUs,
      outcome: 'unknown',
      reply: '',
    };
    this.#operations.push(operation);
    const result = await this.#run(machine, kind === 'append' ? ['append', key, token] : ['incrby', key, '1']);
    operation.outcome = this.#outcomeOf(result);
    operation.reply = result?.reply ?? '';
    operation.endUs = this.#nowUs;
    this.#small.trace.line(machine.host, `${kind} ${token} to ${key}: ${operation.outcome} ${operation.reply}`);
  }

  /** Transfers money like `WATCH`, `MGET` and `EXEC`: it writes only if both balances are unchanged. */
  async #move(machine: Machine, at: number, step: number): Promise<void> {
    const pair = [ACCOUNTS[at] ?? '', ACCOUNTS[(at + 1 + step) % ACCOUNTS.length] ?? ''];
    const seen: (string | undefined)[] = [];
    for (const key of pair) seen.push((await this.#run(machine, ['get', key]))?.reply);
    if (seen.includes(undefined) || this.#areMovesPaused) return;
    let isMoved = false;
    this.#movesInFlight++;
    const result = await this.#send(machine, (session, end) =>
      this.#transact(session, pair, end, async (within) => {
        const now = await Promise.all(pair.map((key) => readValue(within, key)));
        isMoved = now.every((value, each) => value === seen[each]);
        if (!isMoved) return;
        for (const [each, key] of pair.entries()) {
          const value = `${Number(now[each]) + (each === 0 ? -1 : 1)}`;
          runCommand(within, ['set', key, value], () => undefined);
        }
      }),
    );
    this.#movesInFlight--;
    if (this.#outcomeOf(result) === 'done' && isMoved) this.#moves++;
  }

  async #sum(machine: Machine): Promise<void> {
    const startUs = this.#nowUs;
    let values: readonly (string | undefined)[] = [];
    const result = await this.#send(machine, (session, end) =>
      this.#transact(session, ACCOUNTS, end, async (within) => {
        values = await Promise.all(ACCOUNTS.map((key) => readValue(within, key)));
      }),
    );
    if (this.#outcomeOf(result) !== 'done' || values.includes(undefined)) return;
    const sum = values.reduce((all, value) => all + Number(value), 0);
    if (sum === ACCOUNTS.length * INITIAL_BALANCE) return;
    this.#violations.push(`wrong sum: ${sum} at ${machine.host} from ${startUs} to ${this.#nowUs} µs`);
  }

  async #lock(machine: Machine, key: string, random: Prng): Promise<void> {
    const value = `${++this.#lastToken}`;
    const result = await this.#run(machine, ['setnx', key, value]);
    const outcome = this.#outcomeOf(result);
    if (outcome === 'nothing' || (outcome === 'done' && result?.reply !== ':1')) return;
    const hold = { key, by: machine.host, fromUs: this.#nowUs, untilUs: Number.POSITIVE_INFINITY };
    if (outcome === 'done') this.#lockHolds.push(hold);
    await this.#pass(random.below(HOLD_US_MAX));
    hold.untilUs = this.#nowUs;
    // Release by compare-and-delete, as a script would. Retry until it succeeds, because no other client can take the
    // lock before then.
    for (;;) {
      const serving = this.#small.machines.filter(isServing);
      const released = serving.length === 0 ? undefined : await this.#release(random.pick(serving), key, value);
      if (released === 'done' || this.#small.isOver) return;
      await this.#pass(RECONNECT_US);
    }
  }

  async #release(machine: Machine, key: string, value: string): Promise<Outcome> {
    const result = await this.#send(machine, (session, end) =>
      this.#transact(session, [key], end, async (within) => {
        if ((await readValue(within, key)) !== value) return;
        runCommand(within, ['del', key], () => undefined);
      }),
    );
    return this.#outcomeOf(result);
  }

  /** Runs `run` as a transaction. It may be retried, and only the last attempt counts. */
  #transact(
    session: Session,
    keys: readonly string[],
    end: (result: Result) => void,
    run: (within: Keys) => Promise<void>,
  ): void {
    const wanted = keys.map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
    let last: Keys | undefined;
    const runs = (within: Keys, ended: () => void): void => {
      last = within;
      void run(within).then(ended);
    };
    session.transact(wanted, runs, (failure) => {
      if (failure === undefined && last === undefined)
        this.#violations.push(`done and never run: at ${this.#nowUs} µs`);
      if (last !== undefined && last.missing === undefined) this.#violations.push(`not isolated: at ${this.#nowUs} µs`);
      end({ failure });
    });
  }

  #outcomeOf(result: Result | undefined): Outcome {
    if (result === undefined) return 'unknown';
    const { failure } = result;
    if (failure === undefined) return 'done';
    this.failures.set(failure.code, (this.failures.get(failure.code) ?? 0) + 1);
    const hadNoEffect =
      isRetryable(failure) || isTransient(failure) || ['Refused', 'NotApplicable'].includes(failure.code);
    return hadNoEffect ? 'nothing' : 'unknown';
  }

  get #nowUs(): number {
    return this.#small.scheduler.nowUs;
  }

  #pass(us: number): Promise<void> {
    return new Promise((resolve) => void this.#small.scheduler.after(us, undefined, resolve));
  }

  #run(machine: Machine, words: readonly string[]): Promise<Result | undefined> {
    return this.#send(machine, (session, end) =>
      runCommand(session, words, (failure, reply) => end(resultOf(failure, reply))),
    );
  }

  #send(
    machine: Machine,
    send: (session: Session, end: (result: Result) => void) => void,
  ): Promise<Result | undefined> {
    return new Promise((resolve) => {
      if (!this.#small.request<Result>(machine, send, resolve))
        resolve({ failure: { code: 'Overloaded', reason: 'down' } });
    });
  }

  /** Runs a command and drives the scheduler until it completes. Call only from outside the scheduler. */
  async #runNow(...words: readonly string[]): Promise<Result> {
    const machine = this.#small.machines.find(({ node, status }) => node !== undefined && status === 'in');
    if (machine === undefined) throw new Error('no node is running');
    let result: Result | undefined;
    void this.#run(machine, words).then((given) => {
      result = given;
    });
    const { scheduler } = this.#small;
    const untilUs = scheduler.nowUs + ANSWER_US_MAX;
    while (result === undefined && scheduler.nowUs < untilUs) await scheduler.run(scheduler.nowUs + POLL_US);
    if (result === undefined) throw new Error(`${machine.host} does not answer`);
    return result;
  }
}

function resultOf(failure: Failure | undefined, reply: string): Result {
  return failure === undefined ? { reply } : { failure };
}

/** Resolves to undefined if the read fails. */
function readValue(keys: Keys, key: string): Promise<string | undefined> {
  return new Promise((resolve) =>
    runCommand(keys, ['get', key], (failure, reply) => resolve(resultOf(failure, reply).reply)),
  );
}

/** Keeps the first violation of each kind, with a count of the rest. */
function firstOfEach(violations: readonly string[]): string[] {
  return [...groupBy(violations, (violation) => violation.split(':', 1)[0] ?? '').values()].map(
    ([first, ...more]) => `${first}, and ${more.length} more`,
  );
}

/** Waits for the cluster to converge. Returns what is still pending at the timeout. */
async function settle({ cluster, scheduler }: SmallCluster): Promise<string[]> {
  const untilUs = scheduler.nowUs + ANSWER_US_MAX;
  for (;;) {
    const left = pendingConvergence(cluster);
    if (left.length === 0 || scheduler.nowUs >= untilUs) return left;
    await scheduler.run(scheduler.nowUs + SETTLE_POLL_US);
  }
}

/** Clients do not use a restarted node until it has reached at least one peer. */
function isServing({ node }: Machine): boolean {
  return node?.membership.nodes().some(({ id }) => id !== node.membership.self.id && node.isReachable(id)) === true;
}
