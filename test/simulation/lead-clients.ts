/**
 * Clients of all nodes that need one order of what they do: they move money between accounts by `WATCH` and `EXEC`, append to strings,
 * count, and take a lock by `SET NX`. `lead-record.ts` judges what comes of it.
 */

import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { isRetryable } from '../../cluster/quorum/outcome.js';
import type { Session } from '../../cluster/routing/session.js';
import { leftToSettle } from './all-settled.js';
import { runCommand } from './command.js';
import {
  type Deed,
  END_OF_TOKEN,
  grouped,
  type Holding,
  type Outcome,
  sharedLocks,
  wrongDeeds,
} from './lead-record.js';
import type { Machine } from './machine.js';
import type { Prng } from './prng.js';
import { DB } from './row-name.js';
import type { SmallCluster } from './small-cluster.js';

const MONEY = 1_000;
const CLIENTS = 12;
/** So many of ten acts are about money. */
const TRANSFERS = 4;
const THINK_US_MAX = 10_000;
const RECONNECT_US = 50_000;
const HOLD_US_MAX = 20_000;
/** Who has no answer after so long asks for something else beside it. */
const PATIENCE_US = 200_000;
const ANSWER_US_MAX = 60_000_000;
const LOOK_US = 1_000;
const SETTLE_LOOK_US = 100_000;

/** They are in several partitions. */
const ACCOUNTS = ['a0', 'a1', 'a2', 'a3', 'a4'];
const TEXTS = ['t0', 't1', 't2', 't3'];
const NUMBERS = ['n0', 'n1', 'n2', 'n3'];
const LOCKS = ['l0', 'l1'];

/** A request that has ended. Undefined: the node has died. */
interface Answer {
  readonly failure?: Failure | undefined;
  readonly told?: string | undefined;
}

export class LeadClients {
  readonly #small: SmallCluster;
  readonly #deeds: Deed[] = [];
  readonly #holdings: Holding[] = [];
  readonly #wrong: string[] = [];
  /** How often each kind of failure was answered. */
  readonly failures = new Map<string, number>();
  #lastToken = 0;
  #moves = 0;
  #movesUnderWay = 0;
  #areMovesHeld = false;

  private constructor(small: SmallCluster) {
    this.#small = small;
  }

  /** Gives each account its money. All nodes are up. */
  static async open(small: SmallCluster): Promise<LeadClients> {
    const clients = new LeadClients(small);
    for (const key of ACCOUNTS) {
      const { failure } = await clients.#runNow('set', key, `${MONEY}`);
      if (failure !== undefined) throw new Error(`${key} was not written: ${failure.code}`);
    }
    return clients;
  }

  /** They work until `end`. `transfer`: whether they move money too. */
  begin(chance: Prng, transfer = true): void {
    for (let client = 0; client < CLIENTS; client++) this.#go(chance.fork(), transfer ? 0 : TRANSFERS);
  }

  /** Calls `happens` when no money is on its way. */
  async betweenTransfers(happens: () => void): Promise<void> {
    this.#areMovesHeld = true;
    while (this.#movesUnderWay > 0) await this.#pass(LOOK_US);
    happens();
    this.#areMovesHeld = false;
  }

  /** How many requests took effect. */
  get done(): number {
    return this.#moves + this.#holdings.length + this.#deeds.filter(({ outcome }) => outcome === 'done').length;
  }

  /** Ends all work and all troubles. Once everybody has what is his, it says what is wrong, in words. */
  async end(): Promise<string[]> {
    const { violations } = this.#small;
    await this.#small.live(0);
    await this.#small.calm(0);
    const left = await settle(this.#small);
    return violations.length + left.length > 0 ? [...violations, ...left] : this.#judge();
  }

  #go(chance: Prng, from: number): void {
    const next = (): void => void this.#small.scheduler.after(chance.below(THINK_US_MAX), undefined, act);
    const act = (): void => {
      if (this.#small.isOver) return;
      const machine = chance.pick(this.#small.machines);
      if (!isServing(machine)) this.#small.scheduler.after(RECONNECT_US, undefined, act);
      else void Promise.race([this.#act(machine, chance, chance.between(from, 9)), this.#pass(PATIENCE_US)]).then(next);
    };
    next();
  }

  async #judge(): Promise<string[]> {
    const final = new Map<string, string>();
    for (const key of [...ACCOUNTS, ...TEXTS, ...NUMBERS]) {
      const { failure, told = '' } = await this.#runNow('get', key);
      if (failure !== undefined) return [`${key} can't be read at the end: ${failure.code}`];
      final.set(key, told);
    }
    const sum = ACCOUNTS.reduce((all, key) => all + Number(final.get(key)), 0);
    return firstOfEach([
      ...this.#wrong,
      ...(sum === ACCOUNTS.length * MONEY ? [] : [`wrong sum at the end: ${sum}`]),
      ...wrongDeeds(this.#deeds, final),
      ...sharedLocks(this.#holdings),
    ]);
  }

  #act(machine: Machine, chance: Prng, dice: number): Promise<void> {
    if (dice < 3) return this.#move(machine, chance.below(ACCOUNTS.length), chance.below(ACCOUNTS.length - 1));
    if (dice < TRANSFERS) return this.#sum(machine);
    if (dice < 7) return this.#add(machine, 'append', chance.pick(TEXTS));
    if (dice < 9) return this.#add(machine, 'increment', chance.pick(NUMBERS));
    return this.#lock(machine, chance.pick(LOCKS), chance);
  }

  async #add(machine: Machine, kind: Deed['kind'], key: string): Promise<void> {
    const token = `${++this.#lastToken}${END_OF_TOKEN}`;
    const startUs = this.#nowUs;
    const deed: Deed = { kind, key, token, by: machine.host, startUs, endUs: startUs, outcome: 'unknown', told: '' };
    this.#deeds.push(deed);
    const answer = await this.#run(machine, kind === 'append' ? ['append', key, token] : ['incrby', key, '1']);
    deed.outcome = this.#outcomeOf(answer);
    deed.told = answer?.told ?? '';
    deed.endUs = this.#nowUs;
    this.#small.trace.line(machine.host, `${kind} ${token} to ${key}: ${deed.outcome} ${deed.told}`);
  }

  /** As `WATCH`, `MGET`, and an `EXEC` that writes if nothing has changed. */
  async #move(machine: Machine, at: number, step: number): Promise<void> {
    const pair = [ACCOUNTS[at] ?? '', ACCOUNTS[(at + 1 + step) % ACCOUNTS.length] ?? ''];
    const seen: (string | undefined)[] = [];
    for (const key of pair) seen.push((await this.#run(machine, ['get', key]))?.told);
    if (seen.includes(undefined) || this.#areMovesHeld) return;
    let isMoved = false;
    this.#movesUnderWay++;
    const answer = await this.#ask(machine, (session, end) =>
      this.#transact(session, pair, end, async (within) => {
        const now = await Promise.all(pair.map((key) => shownIn(within, key)));
        isMoved = now.every((value, each) => value === seen[each]);
        if (!isMoved) return;
        for (const [each, key] of pair.entries()) {
          const value = `${Number(now[each]) + (each === 0 ? -1 : 1)}`;
          runCommand(within, ['set', key, value], () => undefined);
        }
      }),
    );
    this.#movesUnderWay--;
    if (this.#outcomeOf(answer) === 'done' && isMoved) this.#moves++;
  }

  async #sum(machine: Machine): Promise<void> {
    const startUs = this.#nowUs;
    let values: readonly (string | undefined)[] = [];
    const answer = await this.#ask(machine, (session, end) =>
      this.#transact(session, ACCOUNTS, end, async (within) => {
        values = await Promise.all(ACCOUNTS.map((key) => shownIn(within, key)));
      }),
    );
    if (this.#outcomeOf(answer) !== 'done' || values.includes(undefined)) return;
    const sum = values.reduce((all, value) => all + Number(value), 0);
    if (sum === ACCOUNTS.length * MONEY) return;
    this.#wrong.push(`wrong sum: ${sum} at ${machine.host} from ${startUs} to ${this.#nowUs} µs`);
  }

  async #lock(machine: Machine, key: string, chance: Prng): Promise<void> {
    const value = `${++this.#lastToken}`;
    const answer = await this.#run(machine, ['setnx', key, value]);
    const outcome = this.#outcomeOf(answer);
    if (outcome === 'nothing' || (outcome === 'done' && answer?.told !== ':1')) return;
    const holding = { key, by: machine.host, fromUs: this.#nowUs, untilUs: Number.POSITIVE_INFINITY };
    if (outcome === 'done') this.#holdings.push(holding);
    await this.#pass(chance.below(HOLD_US_MAX));
    holding.untilUs = this.#nowUs;
    // As a script does it that deletes only its own lock. Until that is done, nobody gets it.
    for (;;) {
      const serving = this.#small.machines.filter(isServing);
      const released = serving.length === 0 ? undefined : await this.#release(chance.pick(serving), key, value);
      if (released === 'done' || this.#small.isOver) return;
      await this.#pass(RECONNECT_US);
    }
  }

  async #release(machine: Machine, key: string, value: string): Promise<Outcome> {
    const answer = await this.#ask(machine, (session, end) =>
      this.#transact(session, [key], end, async (within) => {
        if ((await shownIn(within, key)) !== value) return;
        runCommand(within, ['del', key], () => undefined);
      }),
    );
    return this.#outcomeOf(answer);
  }

  /** What runs as one step. It may run more than once, and only the last run counts. */
  #transact(
    session: Session,
    keys: readonly string[],
    end: (answer: Answer) => void,
    run: (within: Keys) => Promise<void>,
  ): void {
    const wanted = keys.map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
    let last: Keys | undefined;
    const runs = (within: Keys, ended: () => void): void => {
      last = within;
      void run(within).then(ended);
    };
    session.transact(wanted, runs, (failure) => {
      if (failure === undefined && last === undefined) this.#wrong.push(`done and never run: at ${this.#nowUs} µs`);
      if (last !== undefined && last.missing === undefined) this.#wrong.push(`not isolated: at ${this.#nowUs} µs`);
      end({ failure });
    });
  }

  #outcomeOf(answer: Answer | undefined): Outcome {
    if (answer === undefined) return 'unknown';
    const { failure } = answer;
    if (failure === undefined) return 'done';
    this.failures.set(failure.code, (this.failures.get(failure.code) ?? 0) + 1);
    const isNothing = isRetryable(failure) || ['Refused', 'NotApplicable', 'Overloaded'].includes(failure.code);
    return isNothing ? 'nothing' : 'unknown';
  }

  get #nowUs(): number {
    return this.#small.scheduler.nowUs;
  }

  #pass(us: number): Promise<void> {
    return new Promise((resolve) => void this.#small.scheduler.after(us, undefined, resolve));
  }

  #run(machine: Machine, words: readonly string[]): Promise<Answer | undefined> {
    return this.#ask(machine, (session, end) =>
      runCommand(session, words, (failure, told) => end(answerOf(failure, told))),
    );
  }

  #ask(machine: Machine, send: (session: Session, end: (answer: Answer) => void) => void): Promise<Answer | undefined> {
    return new Promise((resolve) => {
      if (!this.#small.ask<Answer>(machine, send, resolve))
        resolve({ failure: { code: 'Overloaded', reason: 'down' } });
    });
  }

  /** For whoever runs the scheduler. */
  async #runNow(...words: readonly string[]): Promise<Answer> {
    const machine = this.#small.machines.find(({ node, standing }) => node !== undefined && standing === 'in');
    if (machine === undefined) throw new Error('no node is open');
    let answer: Answer | undefined;
    void this.#run(machine, words).then((given) => {
      answer = given;
    });
    const { scheduler } = this.#small;
    const untilUs = scheduler.nowUs + ANSWER_US_MAX;
    while (answer === undefined && scheduler.nowUs < untilUs) await scheduler.run(scheduler.nowUs + LOOK_US);
    if (answer === undefined) throw new Error(`${machine.host} does not answer`);
    return answer;
  }
}

function answerOf(failure: Failure | undefined, told: string): Answer {
  return failure === undefined ? { told } : { failure };
}

/** Undefined: it could not be read. */
function shownIn(keys: Keys, key: string): Promise<string | undefined> {
  return new Promise((resolve) =>
    runCommand(keys, ['get', key], (failure, told) => resolve(answerOf(failure, told).told)),
  );
}

/** Of each kind of violation the first, and how many more there are. */
function firstOfEach(violations: readonly string[]): string[] {
  return [...grouped(violations, (violation) => violation.split(':', 1)[0] ?? '').values()].map(
    ([first, ...more]) => `${first}, and ${more.length} more`,
  );
}

/** Waits until each node has what belongs to it. The answer is what is not so then. */
async function settle({ cluster, scheduler }: SmallCluster): Promise<string[]> {
  const untilUs = scheduler.nowUs + ANSWER_US_MAX;
  for (;;) {
    const left = leftToSettle(cluster);
    if (left.length === 0 || scheduler.nowUs >= untilUs) return left;
    await scheduler.run(scheduler.nowUs + SETTLE_LOOK_US);
  }
}

/** Clients wait for a node that has just started, until it has seen another one. */
function isServing({ node }: Machine): boolean {
  return node?.membership.nodes().some(({ id }) => id !== node.membership.self.id && node.isReachable(id)) === true;
}
