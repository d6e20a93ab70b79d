/**
 * Checks exactly-once execution. Clients on all nodes send short bursts around the start and end of each fault, and
 * never retry. An acknowledged operation must take effect exactly once, a rejected one never, and any other at most
 * once.
 */

import type { Failure } from '../../cluster/failure.js';
import type { Session } from '../../cluster/routing/session.js';
import {
  increments,
  ONE_ROW_ELEMENTS_MAX,
  type OnceWorkload,
  queue,
  racingSets,
  type Send,
} from './exactly-once-workloads.js';
import type { LeadersOptions, LeadersResult } from './leaders.js';
import { isCaughtUp, leaksAt } from './leaks.js';
import type { Machine } from './machine.js';
import { MembershipChanges } from './membership-changes.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { runCommand } from './run-handler.js';
import { ROW, SmallCluster } from './small-cluster.js';

/**
 * With `one fault`, only clients of the faulty node may get errors. Only with `overlapping faults` can a key have two
 * leaders.
 */
const SCENARIOS = ['one fault', 'overlapping faults', 'one fault', 'ring change', 'overlapping faults'] as const;
const FAILURES = ['crash', 'crash', 'stall', 'stall', 'split', 'split', 'delay', 'reset'] as const;
/** Leaves and larger clusters are drawn less often, because they take the most time. */
const FAULTS = {
  'one fault': ['crash', 'stall'],
  'ring change': ['join', 'join', 'leave'],
  'overlapping faults': [...FAILURES, ...FAILURES, 'join', 'leave'],
} as const;
/** Fault durations: below, around and well above the failure detection timeout. */
const FAULT_MS = [20, 700, 1_100, 1_500, 2_500];
const BURST_US = 6_000;
const BURST_STEPS = 3;
const POLL_US = 100_000;
const TIMEOUT_US = 60_000_000;

export function simulateOnce({ seed, print }: Pick<LeadersOptions, 'seed' | 'print'>): Promise<LeadersResult> {
  return new OnceRun(seed, print).run();
}

class OnceRun {
  readonly #random: Prng;
  readonly #scenario: (typeof SCENARIOS)[number];
  readonly #faults: readonly (typeof FAULTS)['overlapping faults'][number][];
  readonly #small: SmallCluster;
  readonly #changes: MembershipChanges;
  readonly #workloads: readonly OnceWorkload[];
  readonly #isSynced: boolean;
  readonly #hasSets: boolean;
  readonly #clients: Promise<void>[] = [];
  #victim: Machine | undefined;
  #awaited = 'the start';
  #done = 0;

  constructor(seed: number, print: LeadersOptions['print']) {
    const random = new Prng(seed);
    this.#random = random;
    this.#scenario = SCENARIOS[seed % SCENARIOS.length];
    const length = this.#scenario === 'overlapping faults' ? random.between(2, 3) : 1;
    this.#faults = Array.from({ length }, () => random.pick(FAULTS[this.#scenario]));
    this.#isSynced = random.chance(0.3);
    this.#hasSets = random.chance(0.4);
    this.#small = new SmallCluster({
      nodes: random.pick(this.#faults.includes('leave') ? [4, 4, 5] : [3, 3, 3, 4, 4, 5]),
      random,
      jitterUs: random.pick([200, 2_000]),
      isElastic: this.#faults.includes('join') || this.#faults.includes('leave'),
      keyspaces: [{ ...ROW, durability: this.#isSynced ? 'fsync' : 'log' }],
      smallElementsMax: ONE_ROW_ELEMENTS_MAX,
      print,
    });
    const { cluster, machines, scheduler, trace } = this.#small;
    this.#changes = new MembershipChanges(random.fork(), {
      cluster,
      scheduler,
      trace,
      losses: { mayLose: () => false },
    });
    const fallbackWrites = (): number =>
      this.#small.machines.reduce((sum, { node }) => sum + (node?.counters.stand_ins ?? 0), 0);
    // One hash tag, so that the keys share batches and a fault hits many operations.
    const send = this.#send;
    this.#workloads = [
      increments(send, '{k}count'),
      queue(send, '{k}list', random.pick([1, ONE_ROW_ELEMENTS_MAX, 2 * ONE_ROW_ELEMENTS_MAX])),
      random.chance(0.5)
        ? increments(send, '{k}to', random.pick(['{k}from', `from${seed}`]))
        : queue(send, `list${seed}`, random.pick([1, 2 * ONE_ROW_ELEMENTS_MAX])),
      ...(this.#hasSets ? [racingSets(this.#sendPastLeader, '{k}set', random.pick(machines), fallbackWrites)] : []),
    ];
  }

  async run(): Promise<LeadersResult> {
    const { machines, scheduler, trace, violations } = this.#small;
    trace.line('run', `${this.#scenario}: ${this.#faults.join(', ')}, on ${machines.length} nodes`);
    for (const machine of machines) machine.start();
    let isOver = false;
    void this.#play().then(() => {
      isOver = true;
    });
    await scheduler.run(2 * TIMEOUT_US, () => isOver);
    if (!isOver) violations.push(`stuck: timed out waiting for ${this.#awaited}`);
    return { violations, events: scheduler.executed, done: this.#done, recent: trace.recent(), traceHash: trace.hash };
  }

  async #play(): Promise<void> {
    const small = this.#small;
    const isSettled = (): boolean =>
      this.#changes.pending().length === 0 && small.cluster.isFullyConnected() && small.machines.every(isCaughtUp);
    while (!isSettled()) await this.#sleep(POLL_US);
    for (const workload of this.#workloads) await workload.prepare?.(small.machines[0]);
    this.#burst();
    await Promise.all(this.#faults.map((_, at) => this.#fault(at)));
    this.#awaited = 'the cluster to settle';
    while (!isSettled()) await this.#sleep(POLL_US);
    this.#burst();
    this.#awaited = 'replies';
    await Promise.all(this.#clients);
    // Writes of two concurrent leaders take time to converge.
    const isOrdered = this.#scenario !== 'overlapping faults';
    await this.#expectNone(() => this.#check(isOrdered), isOrdered ? 0 : TIMEOUT_US);
    await this.#expectNone(async () => small.machines.flatMap(leaksAt), TIMEOUT_US / 2);
  }

  async #expectNone(find: () => Promise<string[]>, withinUs: number): Promise<void> {
    let found = await find();
    for (let us = POLL_US; found.length > 0 && 2 * us < withinUs; us *= 2) {
      await this.#sleep(us);
      found = await find();
    }
    this.#small.violations.push(...found);
  }

  async #check(isOrdered: boolean): Promise<string[]> {
    const found: string[] = [];
    const read = async (...words: readonly string[]): Promise<string> => {
      const { reply } = await this.#send(this.#random.pick(this.#small.machines), ...words);
      if (reply === undefined) found.push(`unreadable: ${words[1]}`);
      return reply ?? '';
    };
    for (const workload of this.#workloads) found.push(...(await workload.violations(read, isOrdered)));
    return found;
  }

  async #fault(at: number): Promise<void> {
    const random = this.#random;
    const { cluster, machines, trace } = this.#small;
    const primaries = cluster.primariesOf('{k}', 3);
    const victim = random.pick([primaries[0], random.pick(primaries), random.pick(machines)]);
    if (at > 0 && random.chance(0.4)) {
      await this.#sleep(random.pick(FAULT_MS) * 1_000);
      this.#burst();
    }
    await this.#sleep(random.below(BURST_US));
    const kind = this.#faults[at];
    const forUs = kind === 'join' || kind === 'leave' ? random.below(POLL_US) : random.pick(FAULT_MS) * 1_000;
    const other = random.pick(machines.filter((machine) => machine !== victim));
    this.#victim = victim;
    trace.line('run', `${kind} of ${victim.host} (and ${other.host}) for ${forUs} µs`);
    if (kind === 'crash') victim.crash(this.#isSynced ? 'power' : 'process');
    else if (kind === 'stall') victim.freeze(forUs);
    else if (kind === 'split') this.#split(random.pick([[victim], [victim, other]]), forUs);
    else if (kind === 'delay') cluster.network.stall(other.host, victim.host, forUs);
    else if (kind === 'reset') cluster.network.reset(other.host, victim.host);
    else if (kind === 'join') this.#changes.join();
    else this.#changes.leave(victim);
    await this.#sleep(forUs);
    victim.start();
    await this.#sleep(random.below(random.pick([BURST_US, 4 * POLL_US])));
    this.#burst();
  }

  #split(side: readonly Machine[], forUs: number): void {
    const { machines, network } = this.#small.cluster;
    for (const other of machines.filter((machine) => !side.includes(machine))) {
      for (const { host } of side) {
        network.stall(host, other.host, forUs);
        network.stall(other.host, host, forUs);
      }
    }
  }

  #burst(): void {
    const random = this.#random;
    const client = async (machine: Machine): Promise<void> => {
      for (let step = 0; step < BURST_STEPS; step++) {
        await this.#sleep(random.below(BURST_US / BURST_STEPS));
        if (machine.node !== undefined) await random.pick(this.#workloads).step(machine, random);
      }
    };
    const { machines } = this.#small;
    for (const machine of [...machines, random.pick(machines)]) this.#clients.push(client(machine));
  }

  /** Delays each `SET` on its way to the leader, so that replicas have to reject the leader's batches. */
  readonly #sendPastLeader: Send = (machine, ...words) => {
    const { cluster } = this.#small;
    const [leader] = cluster.primariesOf(words[1], 1);
    if (words[0] === 'set' && leader !== undefined && cluster.network.stalledForUs(machine.host, leader.host) === 0)
      cluster.network.stall(machine.host, leader.host, this.#random.below(2 * BURST_US));
    return this.#send(machine, ...words);
  };

  readonly #send: Send = (machine, ...words) =>
    new Promise((resolve) => {
      const { scheduler, trace, violations } = this.#small;
      const sentUs = scheduler.nowUs;
      const ended = (answer: Failure | string | undefined): void => {
        const [reply, failure] = typeof answer === 'string' ? [answer, undefined] : [undefined, answer];
        const line = `${words.join(' ')} (sent at ${sentUs} µs): ${JSON.stringify(answer)}`;
        trace.line(machine.host, line);
        // A batch is in doubt if one replica refuses it because of a `SET`, and the other is silent.
        const isExcused = machine === this.#victim || (this.#hasSets && failure?.code === 'OutcomeUnknown');
        if (reply !== undefined) this.#done++;
        else if (this.#scenario === 'one fault' && !isExcused) violations.push(`error: ${machine.host}: ${line}`);
        resolve({ reply, failure, sentUs, endedUs: scheduler.nowUs });
      };
      const run = words[0] === 'transfer' ? transfer : runCommand;
      const isUp = this.#small.request<Failure | string>(
        machine,
        (session, answer) => run(session, words, (failure, reply) => answer(failure ?? reply)),
        ended,
      );
      if (!isUp) ended(undefined);
    });

  #sleep(us: number): Promise<void> {
    return new Promise((resolve) => void this.#small.scheduler.after(us, undefined, resolve));
  }
}

/** The reply is the new value of `to`. */
function transfer(
  session: Session,
  [, from, to, amount]: readonly string[],
  done: Parameters<typeof runCommand>[2],
): void {
  let [refusal, balance]: Parameters<typeof done> = [undefined, ''];
  session.transact(
    [from, to].map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true })),
    (within, end) =>
      runCommand(within, ['incrby', from, `-${amount}`], (first) =>
        runCommand(within, ['incrby', to, amount], (second, reply) => {
          // As in `EXEC`, one command can fail while the other takes effect.
          refusal = (first ?? second) && { code: 'OutcomeUnknown', reason: 'a command of the transfer failed' };
          balance = reply;
          end();
        }),
      ),
    (failure) => done(failure ?? refusal, balance),
  );
}
