/** A small cluster for scripted tests: the test controls the timing of each request, network partition and crash. */

import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import type { Session } from '../../cluster/routing/session.js';
import type { Update } from '../../cluster/updates/update.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import type { Sibling, VersionVector } from '../../cluster/versioning/object.js';
import { EPOCH_MS, type Machine } from './machine.js';
import { MembershipChanges } from './membership-changes.js';
import { Prng } from './prng.js';
import { read } from './read-siblings.js';
import { DB } from './row-name.js';
import { runCommand } from './run-handler.js';
import { SmallCluster, type SmallClusterOptions } from './small-cluster.js';

const NODES = 5;
const POLL_US = 500;
const TIMEOUT_US = 60_000_000;
const FOREVER_US = 3_600_000_000;
/** The result of `tryRun` for a failed command. */
export const REFUSED = 'refused';

export interface PendingRequest<T> {
  /** Undefined while the request is in flight, or if the node has died. */
  answer: T | undefined;
}

export class Scenario {
  readonly small: SmallCluster;
  readonly #changes: MembershipChanges;
  #keyCount = 0;

  constructor(small: SmallCluster) {
    this.small = small;
    const { cluster, scheduler, trace } = small;
    this.#changes = new MembershipChanges(new Prng(1), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  }

  /** `isElastic`: nodes may join and leave. A `protocolVersionMax` below the latest keeps the upgrade from ending. */
  static async begin(
    keyspaces?: readonly KeyspaceRow[],
    nodes = NODES,
    options: Partial<Omit<SmallClusterOptions, 'nodes' | 'keyspaces'>> = {},
  ): Promise<Scenario> {
    const small = new SmallCluster({ nodes, random: new Prng(1), ...options, ...(keyspaces && { keyspaces }) });
    await small.open();
    return new Scenario(small);
  }

  get machines(): readonly Machine[] {
    return this.small.machines;
  }

  /** Returns a machine by its 1-based number. */
  node(at: number): Machine {
    const machine = this.machines[at - 1];
    if (machine === undefined) throw new RangeError(`there is no machine ${at}`);
    return machine;
  }

  /** The wall-clock time without skew. */
  get nowMs(): number {
    return EPOCH_MS + this.small.scheduler.nowUs / 1_000;
  }

  /** Returns a new key and its primaries. The first primary is the key's leader. */
  key(prefix = ''): readonly [key: string, lead: Machine, second: Machine, third: Machine] {
    const key = `${prefix}${this.#keyCount++}`;
    return [key, ...this.primariesOf(key)];
  }

  /** Returns a new key whose leader is this machine's node. */
  keyLedBy(machine: Machine, prefix = ''): string {
    for (;;) {
      const [key, leader] = this.key(prefix);
      if (leader === machine) return key;
    }
  }

  primariesOf(key: string): readonly [lead: Machine, second: Machine, third: Machine] {
    const [leader, second, third] = this.small.cluster.primariesOf(key, 3);
    if (leader === undefined || second === undefined || third === undefined) throw new Error('a key has no primaries');
    return [leader, second, third];
  }

  leaderOf(key: string): Machine {
    return this.primariesOf(key)[0];
  }

  /** Returns a machine other than the given ones. */
  another(...machines: readonly Machine[]): Machine {
    const other = this.small.machines.find((machine) => !machines.includes(machine));
    if (other === undefined) throw new Error('all machines are taken');
    return other;
  }

  /** Delays all traffic between the two machines until `heal`. */
  cut(one: Machine, other: Machine): void {
    const { network } = this.small.cluster;
    network.stall(one.host, other.host, FOREVER_US);
    network.stall(other.host, one.host, FOREVER_US);
  }

  /** Adds a node to the cluster. */
  join(): void {
    this.#changes.join();
  }

  /** Makes the machine's node hand off its data and leave. */
  leave(machine: Machine): void {
    this.#changes.leave(machine);
  }

  /** The machine loses power, and starts again later with an empty disk. */
  async emptyDisk(machine: Machine, downMs: number): Promise<void> {
    machine.crash('power');
    machine.replaceDisk(undefined);
    await this.advance(downMs);
    machine.start();
  }

  /** Simulates or clears a nearly full disk. */
  fillDisk(machine: Machine, isNearlyFull: boolean): void {
    machine.isDiskLow = isNearlyFull;
  }

  /** Stalls traffic in one direction for `ms`. */
  delay(from: Machine, to: Machine, ms: number): void {
    this.small.cluster.network.stall(from.host, to.host, ms * 1_000);
  }

  /** Isolates a machine from all others until `heal`. */
  cutOff(alone: Machine): void {
    for (const other of this.machines) if (other !== alone) this.cut(alone, other);
  }

  /** Slows all traffic to and from these machines until `heal`. */
  slow(...machines: readonly Machine[]): void {
    for (const { host } of machines) this.small.cluster.network.slow(host, FOREVER_US);
  }

  heal(): void {
    this.small.cluster.network.heal();
  }

  /** Unlike `advance`, this does not drive the scheduler. Use it while something else does, such as `until`. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.small.scheduler.after(ms * 1_000, undefined, resolve));
  }

  /** Whether the node of a machine has a value of the key in its memory. */
  holds(machine: Machine, key: string): boolean {
    return this.#valuesAt(machine, key).some(({ tombstone }) => !tombstone);
  }

  /** Whether the node of a machine knows that the key was deleted. */
  isDeleted(machine: Machine, key: string): boolean {
    return this.#valuesAt(machine, key).some(({ tombstone }) => tombstone);
  }

  /** Flushes the database, at all nodes. */
  async flush(machine: Machine): Promise<void> {
    let isFlushed = false;
    void machine.node?.databases.flush([DB]).then(() => {
      isFlushed = true;
    });
    await this.until('a flush', () => isFlushed);
  }

  /** `SWAPDB`, at all nodes. */
  async swap(machine: Machine, a: number, b: number): Promise<void> {
    let isSwapped = false;
    void machine.node?.databases.swap(a, b).then(() => {
      isSwapped = true;
    });
    await this.until('databases to be swapped', () => isSwapped);
  }

  async advance(ms: number): Promise<void> {
    const { scheduler } = this.small;
    await scheduler.run(scheduler.nowUs + ms * 1_000);
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const { scheduler, violations } = this.small;
    const untilUs = scheduler.nowUs + TIMEOUT_US;
    while (!isDone()) {
      if (violations[0] !== undefined) throw new Error(violations[0]);
      if (scheduler.nowUs >= untilUs) throw new Error(`timed out waiting for ${what}`);
      await scheduler.run(scheduler.nowUs + POLL_US);
    }
  }

  /** Runs the simulation until the promise settles, and returns its result. */
  async waitFor<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    void promise.finally(() => {
      isOver = true;
    });
    await this.until('a promise to settle', () => isOver);
    return promise;
  }

  /** Starts a transaction. Its result is `done` or the failure code. */
  transact(machine: Machine, keys: readonly string[], run: (within: Keys) => Promise<void>): PendingRequest<string> {
    return this.#request(machine, (session, answer) => {
      const wanted = keys.map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
      session.transact(wanted, (within, end) => void run(within).then(end), answered(answer));
    });
  }

  set(machine: Machine, key: string, value: string): PendingRequest<string> {
    return this.#request(machine, (session, answer) => put(session, key, value, answered(answer)));
  }

  /** Starts a write that no leader orders, with a context token for all that `machine` holds. */
  setConcurrently(machine: Machine, key: string, value: string): PendingRequest<string> {
    const held = this.small.cluster.recordInMemory(machine, key);
    const context = held ? decodeObject(held).clock : new Map();
    return this.#request(machine, (session, answer) => put(session, key, value, answered(answer), context));
  }

  /** Starts an update. Its result is whether the update was applied. */
  change(machine: Machine, key: string, change: Update): PendingRequest<boolean> {
    return this.#request(machine, (session, answer) => {
      session.modify(session.addressOf(DB, Buffer.from(key)), change, undefined, (_s, failure, applied) =>
        answer(failure === undefined && applied),
      );
    });
  }

  /** Starts a single-key command. Its result is the reply as text, or the failure code. */
  command(machine: Machine, ...words: readonly string[]): PendingRequest<string> {
    return this.#request(machine, (session, answer) =>
      runCommand(session, words, (failure, reply) => answer(failure?.code ?? reply)),
    );
  }

  /** Like `command`, but waits for the result. */
  async run(machine: Machine, ...words: readonly string[]): Promise<string> {
    const request = this.command(machine, ...words);
    await this.until(`${words[0]} to end`, () => request.answer !== undefined);
    return request.answer ?? '';
  }

  /** Like `run`, but returns `REFUSED` for any failure. */
  async tryRun(machine: Machine, ...words: readonly string[]): Promise<string> {
    const request = this.#request<string>(machine, (session, answer) =>
      runCommand(session, words, (failure, reply) => answer(failure === undefined ? reply : REFUSED)),
    );
    await this.until(`${words.join(' ')} to end`, () => request.answer !== undefined);
    return request.answer ?? '';
  }

  /** Reads a key through this node. Returns its sibling values, newest first. */
  async read(machine: Machine, key: string): Promise<readonly string[]> {
    const request = this.#request<readonly string[]>(
      machine,
      (session, answer) => void read(session, key).then(answer),
    );
    await this.until(`${key} to be read`, () => request.answer !== undefined);
    return request.answer ?? [];
  }

  /** Reads a key through every node. Returns the newest value from each. */
  async readEverywhere(key: string): Promise<readonly (string | undefined)[]> {
    const shown: (string | undefined)[] = [];
    for (const machine of this.small.machines) shown.push((await this.read(machine, key))[0]);
    return shown;
  }

  #valuesAt(machine: Machine, key: string): readonly Sibling[] {
    const record = this.small.cluster.recordInMemory(machine, key);
    return record ? decodeObject(record).siblings : [];
  }

  #request<T>(machine: Machine, send: (session: Session, answer: (result: T) => void) => void): PendingRequest<T> {
    const request: PendingRequest<T> = { answer: undefined };
    const isOpen = this.small.request<T>(machine, send, (answer) => {
      request.answer = answer;
    });
    if (!isOpen) throw new Error(`${machine.host} is down`);
    return request;
  }
}

/** Sets a key as a plain `SET` does. In a transaction nothing has to be awaited. */
export function put(
  within: Keys,
  key: string,
  value: string,
  done: (failure: Failure | undefined) => void = () => undefined,
  context?: VersionVector,
): void {
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
  within.put(within.addressOf(DB, Buffer.from(key)), context, written, undefined, (_state, failure) => done(failure));
}

export function add(within: Keys, key: string, by: number): void {
  const change = { kind: 'increment', by: { units: BigInt(by), scale: 0 }, isFloat: false } as const;
  within.modify(within.addressOf(DB, Buffer.from(key)), change, undefined, () => undefined);
}

function answered(answer: (result: string) => void): (failure: Failure | undefined) => void {
  return (failure) => answer(failure?.code ?? 'done');
}
