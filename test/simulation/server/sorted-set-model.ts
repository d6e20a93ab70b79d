/** A sorted set as a sorted array, which draws random commands and predicts their replies. */
import type { Prng } from '../world/prng.js';
import type { Command } from './client.js';

type Pair = readonly [name: string, score: number];
/** A reply is given as its items, joined by commas. */
export type Step = readonly [command: Command, reply: string];

export class SortedSetModel {
  readonly scores = new Map<string, number>();

  /** Scores are drawn from [-spread, spread]. */
  constructor(
    readonly key: string,
    private readonly random: Prng,
    private readonly names: number,
    private readonly spread: number,
  ) {}

  get #sorted(): Pair[] {
    return [...this.scores].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
  }

  readAll(): Step {
    return [['ZRANGE', this.key, 0, -1, 'WITHSCORES'], `${this.#sorted}`];
  }

  add(count: number): Step {
    const { size } = this.scores;
    const pairs = Array.from({ length: count }, (): Pair => [this.#name(), this.#score()]);
    for (const [name, score] of pairs) this.scores.set(name, score);
    return [['ZADD', this.key, ...pairs.flatMap(([name, score]) => [score, name])], `${this.scores.size - size}`];
  }

  increment(): Step {
    const [name, by] = [this.#name(), this.#score()];
    this.scores.set(name, (this.scores.get(name) ?? 0) + by);
    return [['ZINCRBY', this.key, by, name], `${this.scores.get(name)}`];
  }

  step(): Step {
    const { key, random, scores } = this;
    const [sorted, name, low] = [this.#sorted, this.#name(), this.#score()];
    const [rank, count] = [random.below(sorted.length + 1), random.pick([1, 1, 3, 12])];
    const [found, last, high] = [sorted.findIndex(([each]) => each === name), rank + count - 1, low + count];
    const between = (isIn: (score: number) => boolean): Pair[] => sorted.filter(([, score]) => isIn(score));
    const removed = (pairs: Pair[]): Pair[] => pairs.filter(([each]) => scores.delete(each));
    const steps: (() => readonly [Command, unknown])[] = [
      () => this.add(count),
      () => this.add(30),
      () => this.increment(),
      () => [['ZREM', key, name], Number(scores.delete(name))],
      () => [['ZCARD', key], scores.size],
      () => [['ZRANK', key, name], found < 0 ? '' : found],
      () => [['ZREVRANK', key, name], found < 0 ? '' : sorted.length - 1 - found],
      () => [['ZRANGE', key, rank, last, 'WITHSCORES'], sorted.slice(rank, last + 1)],
      () => [['ZREVRANGE', key, rank, last, 'WITHSCORES'], sorted.reverse().slice(rank, last + 1)],
      () => [['ZCOUNT', key, `(${low}`, high], between((score) => score > low && score <= high).length],
      () => [['ZCOUNT', key, '-inf', `(${low}`], between((score) => score < low).length],
      () => [
        ['ZRANGEBYSCORE', key, low, '+inf', 'WITHSCORES', 'LIMIT', 2, count],
        between((score) => score >= low).slice(2, 2 + count),
      ],
      () => [['ZPOPMIN', key, count], removed(sorted.slice(0, count))],
      () => [['ZPOPMAX', key, count], removed(sorted.reverse().slice(0, count))],
      () => [['ZREMRANGEBYRANK', key, rank, last], removed(sorted.slice(rank, last + 1)).length],
      () =>
        this.spread === 0
          ? [['ZLEXCOUNT', key, `(${name}`, '+'], sorted.filter(([each]) => each > name).length]
          : [['ZREMRANGEBYSCORE', key, low, low], removed(between((score) => score === low)).length],
    ];
    const [command, reply] = random.pick(steps)();
    return [command, `${reply}`];
  }

  #name(): string {
    return `m${this.random.below(this.names)}`;
  }

  #score(): number {
    return this.random.below(4 * this.spread + 1) / 2 - this.spread;
  }
}
