/** A small cluster in which the test decides what happens when: who asks for what, and who is cut off or dies meanwhile. */

import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import type { Session } from '../../cluster/routing/session.js';
import type { Update } from '../../cluster/updates/update.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import type { Sibling } from '../../cluster/versioning/object.js';
import { Changes } from './changes.js';
import { runCommand } from './command.js';
import { EPOCH_MS, type Machine } from './machine.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { SmallCluster, type SmallClusterOptions } from './small-cluster.js';
import { read } from './transfer-loads.js';

const NODES = 5;
const LOOK_US = 500;
const PATIENCE_US = 60_000_000;
const FOR_EVER_US = 3_600_000_000;
/** What `tells` says of a command that failed. */
export const REFUSED = 'refused';

/** A request, and what has become of it. */
export interface Asked<T> {
  /** Undefined: there is none yet, or the node has died. */
  answer: T | undefined;
}

export class Story {
  readonly small: SmallCluster;
  readonly #changes: Changes;
  #keyCount = 0;

  private constructor(small: SmallCluster) {
    this.small = small;
    const { cluster, scheduler, trace } = small;
    this.#changes = new Changes(new Prng(1), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  }

  /** `isElastic`: nodes may join and leave. A `protocolVersionMax` below the latest keeps the upgrade from ending. */
  static async begin(
    keyspaces?: readonly KeyspaceRow[],
    nodes = NODES,
    more: Pick<
      SmallClusterOptions,
      'isElastic' | 'jitterUs' | 'protocolVersionMax' | 'smallElementsMax' | 'tampering' | 'times'
    > = {},
  ): Promise<Story> {
    const small = new SmallCluster({ nodes, random: new Prng(1), ...more, ...(keyspaces && { keyspaces }) });
    await small.open();
    return new Story(small);
  }

  get machines(): readonly Machine[] {
    return this.small.machines;
  }

  /** The first is 1. */
  node(at: number): Machine {
    const machine = this.machines[at - 1];
    if (machine === undefined) throw new RangeError(`there is no machine ${at}`);
    return machine;
  }

  /** True time, as a wall clock has it. */
  get nowMs(): number {
    return EPOCH_MS + this.small.scheduler.nowUs / 1_000;
  }

  /** A new key, and its primaries. The first of these gives it to transactions. */
  key(prefix = ''): readonly [key: string, lead: Machine, second: Machine, third: Machine] {
    const key = `${prefix}${this.#keyCount++}`;
    return [key, ...this.primariesOf(key)];
  }

  /** A new key of which this machine's node is the lead. */
  keyLedBy(machine: Machine, prefix = ''): string {
    for (;;) {
      const [key, lead] = this.key(prefix);
      if (lead === machine) return key;
    }
  }

  primariesOf(key: string): readonly [lead: Machine, second: Machine, third: Machine] {
    const [lead, second, third] = this.small.cluster.primariesOf(key, 3);
    if (lead === undefined || second === undefined || third === undefined) throw new Error('a key has no primaries');
    return [lead, second, third];
  }

  leadOf(key: string): Machine {
    return this.primariesOf(key)[0];
  }

  /** A machine that is none of these. */
  another(...machines: readonly Machine[]): Machine {
    const other = this.small.machines.find((machine) => !machines.includes(machine));
    if (other === undefined) throw new Error('all machines are taken');
    return other;
  }

  /** Holds back what the two send each other, until `heal`. */
  cut(one: Machine, other: Machine): void {
    const { network } = this.small.cluster;
    network.stall(one.host, other.host, FOR_EVER_US);
    network.stall(other.host, one.host, FOR_EVER_US);
  }

  /** Another node joins. */
  join(): void {
    this.#changes.join();
  }

  /** The node of this machine hands over what it holds, and goes. */
  leave(machine: Machine): void {
    this.#changes.leave(machine);
  }

  /** The machine loses power, and starts again later with an empty disk. */
  async emptyDisk(machine: Machine, downMs: number): Promise<void> {
    machine.crash('power');
    machine.replaceDisk(undefined);
    await this.pass(downMs);
    machine.start();
  }

  /** Whether the disk of a machine is nearly full. */
  fillDisk(machine: Machine, isNearlyFull: boolean): void {
    machine.isDiskShort = isNearlyFull;
  }

  /** What one sends to the other arrives only after this time. */
  delay(from: Machine, to: Machine, ms: number): void {
    this.small.cluster.network.stall(from.host, to.host, ms * 1_000);
  }

  /** As `cut`, from all others. */
  cutOff(alone: Machine): void {
    for (const other of this.machines) if (other !== alone) this.cut(alone, other);
  }

  /** What these send and get takes long, until `heal`. */
  slow(...machines: readonly Machine[]): void {
    for (const { host } of machines) this.small.cluster.network.slow(host, FOR_EVER_US);
  }

  heal(): void {
    this.small.cluster.network.heal();
  }

  /** To be awaited by what a transaction does. The test itself uses `until`. */
  later(ms: number): Promise<void> {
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

  async pass(ms: number): Promise<void> {
    const { scheduler } = this.small;
    await scheduler.run(scheduler.nowUs + ms * 1_000);
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const { scheduler, violations } = this.small;
    const untilUs = scheduler.nowUs + PATIENCE_US;
    while (!isDone()) {
      if (violations[0] !== undefined) throw new Error(violations[0]);
      if (scheduler.nowUs >= untilUs) throw new Error(`waited in vain for ${what}`);
      await scheduler.run(scheduler.nowUs + LOOK_US);
    }
  }

  /** What a promise of a node resolves to. */
  async end<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    void promise.finally(() => {
      isOver = true;
    });
    await this.until('a promise to end', () => isOver);
    return promise;
  }

  /** Runs a transaction. The answer is `done`, or why it failed. */
  transact(machine: Machine, keys: readonly string[], run: (within: Keys) => Promise<void>): Asked<string> {
    return this.#ask(machine, (session, answer) => {
      const wanted = keys.map((key) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
      session.transact(wanted, (within, end) => void run(within).then(end), answered(answer));
    });
  }

  set(machine: Machine, key: string, value: string): Asked<string> {
    return this.#ask(machine, (session, answer) => put(session, key, value, answered(answer)));
  }

  /** The answer is whether the change was applied. */
  change(machine: Machine, key: string, change: Update): Asked<boolean> {
    return this.#ask(machine, (session, answer) => {
      session.modify(session.addressOf(DB, Buffer.from(key)), change, undefined, (_s, failure, applied) =>
        answer(failure === undefined && applied),
      );
    });
  }

  /** A command on one key. The answer is the words of its reply, or why there is none. */
  command(machine: Machine, ...words: readonly string[]): Asked<string> {
    return this.#ask(machine, (session, answer) =>
      runCommand(session, words, (failure, reply) => answer(failure?.code ?? reply)),
    );
  }

  /** As `command`, with its end. */
  async run(machine: Machine, ...words: readonly string[]): Promise<string> {
    const asked = this.command(machine, ...words);
    await this.until(`${words[0]} to end`, () => asked.answer !== undefined);
    return asked.answer ?? '';
  }

  /** As `run`, but one word for all failures. */
  async tells(machine: Machine, ...words: readonly string[]): Promise<string> {
    const asked = this.#ask<string>(machine, (session, answer) =>
      runCommand(session, words, (failure, reply) => answer(failure === undefined ? reply : REFUSED)),
    );
    await this.until(`${words.join(' ')} to end`, () => asked.answer !== undefined);
    return asked.answer ?? '';
  }

  /** The values of a key through this node, the newest first. */
  async read(machine: Machine, key: string): Promise<readonly string[]> {
    const asked = this.#ask<readonly string[]>(machine, (session, answer) => void read(session, key).then(answer));
    await this.until(`${key} to be read`, () => asked.answer !== undefined);
    return asked.answer ?? [];
  }

  /** What each node shows of a key. */
  async readEverywhere(key: string): Promise<readonly (string | undefined)[]> {
    const shown: (string | undefined)[] = [];
    for (const machine of this.small.machines) shown.push((await this.read(machine, key))[0]);
    return shown;
  }

  #valuesAt(machine: Machine, key: string): readonly Sibling[] {
    const record = this.small.cluster.recordInMemory(machine, key);
    return record ? decodeObject(record).siblings : [];
  }

  #ask<T>(machine: Machine, send: (session: Session, answer: (result: T) => void) => void): Asked<T> {
    const asked: Asked<T> = { answer: undefined };
    const isOpen = this.small.ask<T>(machine, send, (answer) => {
      asked.answer = answer;
    });
    if (!isOpen) throw new Error(`${machine.host} is down`);
    return asked;
  }
}

/** Sets a key as a plain `SET` does. In a transaction nothing has to be awaited. */
export function put(
  within: Keys,
  key: string,
  value: string,
  done: (failure: Failure | undefined) => void = () => undefined,
): void {
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
  within.put(within.addressOf(DB, Buffer.from(key)), undefined, written, undefined, (_state, failure) => done(failure));
}

export function add(within: Keys, key: string, by: number): void {
  const change = { kind: 'increment', by: { units: BigInt(by), scale: 0 }, isFloat: false } as const;
  within.modify(within.addressOf(DB, Buffer.from(key)), change, undefined, () => undefined);
}

function answered(answer: (result: string) => void): (failure: Failure | undefined) => void {
  return (failure) => answer(failure?.code ?? 'done');
}
