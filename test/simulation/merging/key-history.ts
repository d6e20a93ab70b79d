/** The random history of one key: runs its commands at the sides, and compares what they show with the oracle. */

import { isDeepStrictEqual } from 'node:util';
import type { KeyState } from '../../../cluster/collections/data-type.js';
import { keyStateOf } from '../../../cluster/collections/key-state.js';
import { newestDot } from '../../../cluster/versioning/encoded.js';
import { LARGE } from '../../../cluster/versioning/kinds.js';
import { isHeader } from '../../../cluster/versioning/merging/collection-parts.js';
import { asPart } from '../../../cluster/versioning/merging/parts.js';
import { newerDotFirst } from '../../../cluster/versioning/object.js';
import { sendTo } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import type { Prng } from '../world/prng.js';
import { NEVER, Oracle, type Write } from './oracle.js';
import type { Side } from './sides.js';
import { type Contents, contentsOf, drawCommand, type Send, type ValueType } from './value-types.js';

export const STEP_MS = 400;
/** Deadlines lie between steps. Most pass during the next few, and the others during a cut or after it. */
const TTL_STEPS = [1, 1, 2, 3, 5, 8, 40, 10_000, NEVER];

export class KeyHistory {
  /** The writes that each side has seen. */
  readonly seen: Set<Write>[];
  readonly violations: string[] = [];
  /** The documented limit, if any, that this history has met. From then on, the sides need only agree. */
  limit: string | undefined;
  comparisons = 0;
  readonly #log: string[] = [];
  readonly #deadlines: number[] = [];

  constructor(
    readonly key: string,
    private readonly type: ValueType,
    private readonly sides: readonly Side[],
    private readonly random: Prng,
  ) {
    this.seen = sides.map(() => new Set());
  }

  async write(at: number, serial: number): Promise<void> {
    const { key, random, type } = this;
    const startMs = this.#nowMs;
    const oracle = this.#oracleAt(at, startMs);
    const deadline = (): number => Math.floor(startMs / STEP_MS) * STEP_MS + (random.pick(TTL_STEPS) - 0.25) * STEP_MS;
    const command = drawCommand(type, { random, key, view: oracle.view, serial, deadline });
    if (command === undefined) return;
    const wasLarge = this.#copiesAt(at).some(({ held }) => held.newest?.kind === LARGE);
    if (oracle.expired.some(({ by }) => by !== undefined) && this.#copiesAt(at).some(({ held }) => hasHeader(held)))
      this.limit ??= 'a write removed the expired increments of a large collection';
    const reply = await command.run(this.#sender(at, true));
    if (reply.startsWith('failed')) this.limit ??= `a command ${reply}`;
    if (this.#spansDeadline(startMs)) this.limit ??= 'a deadline passed during a command';
    for (const [index, action] of command.actions.entries()) {
      const write = this.#oracleAt(at, startMs + index / 2).apply(action, this.#writerAt(at), wasLarge);
      if (write !== undefined) this.seen[at].add(write);
      if ('deadline' in action) this.#deadlines.push(action.deadline);
    }
  }

  received(at: number, writes: Iterable<Write>, from: string): void {
    this.#log.push(`${this.#nowMs} ${at} receives the state of ${from}`);
    for (const write of writes) this.seen[at].add(write);
  }

  healed(isSettled: boolean): void {
    const all = this.seen.flatMap((writes) => [...writes]);
    for (const writes of this.seen) for (const write of all) writes.add(write);
    this.#log.push(`${this.#nowMs} all sides have all writes${isSettled ? ', which are settled' : ''}`);
  }

  /** Resolves to what the side shows, or to undefined if that may have changed during the read. */
  async check(at: number): Promise<object | undefined> {
    const startMs = this.#nowMs;
    const oracle = this.#oracleAt(at, startMs);
    const send = this.#sender(at, false);
    const contents = await this.type.read(send, this.key);
    const shown = await describe(contents, async () => Number((await send('pexpiretime', this.key)).slice(1)));
    if (this.#spansDeadline(startMs)) return undefined;
    if (this.limit !== undefined) return shown;
    const deadline = oracle.view?.deadline;
    this.comparisons++;
    this.#expect(
      `side ${at}`,
      shown,
      await describe(contentsOf(oracle.view), async () => (deadline === NEVER ? -1 : deadline)),
    );
    return shown;
  }

  async checkAll(): Promise<void> {
    const startMs = this.#nowMs;
    const [first, ...others] = await Promise.all(this.sides.map((_, at) => this.check(at)));
    if (!this.#spansDeadline(startMs)) for (const shown of others) this.#expect('another side', shown, first);
  }

  get #nowMs(): number {
    return Math.floor(this.sides[0].scenario.nowMs);
  }

  #oracleAt(at: number, nowMs: number): Oracle {
    return new Oracle(this.seen[at], nowMs, this.type.isString);
  }

  #spansDeadline(startMs: number): boolean {
    return this.#deadlines.some((deadline) => deadline >= startMs && deadline <= this.#nowMs + 1);
  }

  #copiesAt(at: number) {
    const { scenario, machines } = this.sides[at];
    const address = scenario.small.cluster.addressOf(this.key);
    return machines.flatMap(({ node }) => {
      const object = node?.replica.peek(address);
      return node && object ? [{ object, held: keyStateOf(node, address, object, this.#nowMs) }] : [];
    });
  }

  /** The actor of the last write, which changes with the leader and with each restart. */
  #writerAt(at: number): string {
    return (
      this.#copiesAt(at)
        .map(({ object }) => newestDot(object))
        .sort(newerDotFirst)[0]?.actor ?? ''
    );
  }

  #sender(at: number, isLogged: boolean): Send {
    const { scenario, machines } = this.sides[at];
    const machine = this.random.pick(machines);
    return async (...given) => {
      const [words, sentMs] = [given.map(String), this.#nowMs];
      const reply = await new Promise<string | undefined>((resolve) =>
        scenario.small.atNode<string>(machine, (node, answer) => void sendTo(node, words).then(answer), resolve),
      );
      if (isLogged || words[0] !== 'pexpiretime') this.#log.push(`${sentMs} ${at} ${words.join(' ')} -> ${reply}`);
      return reply === undefined || isFailure(reply) ? `failed: ${reply ?? 'no reply'}` : reply;
    };
  }

  #expect(where: string, shown: object | undefined, expected: object | undefined): void {
    if (isDeepStrictEqual(shown, expected) || this.violations.length > 0) return;
    const texts = [shown, expected].map((each) => JSON.stringify(each));
    this.violations.push([...this.#log, `${this.key} at ${where}: ${texts[0]} instead of ${texts[1]}`].join('\n'));
  }
}

function hasHeader({ stored }: KeyState): boolean {
  return stored.map(asPart).some(isHeader);
}

async function describe(contents: Contents, deadline: () => Promise<number | undefined>): Promise<object> {
  return Object.keys(contents).length === 0 ? {} : { contents, deadline: await deadline() };
}
