/**
 * HOT PATH (`isOn`, `note`). Counts the keys of one request in so many, chosen by chance, while somebody asks for hot keys. The busier
 * the node, the fewer are chosen: the work stays the same. A quiet node counts all.
 */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { KEY_BYTES_MAX } from '../../../cluster/wire/limits.js';
import { type DescribedCommand, keyFlags, keyPositions } from '../../protocol/catalog/described-command.js';
import {
  MS_PER_S,
  SAMPLE_BYTES,
  SAMPLED_KEYS_MAX,
  SAMPLED_SECONDS,
  SAMPLES_MIN,
  SAMPLES_PER_SECOND,
  SAMPLING_MS,
  US_PER_MS,
} from './limits.js';
import type { HotKey } from './report-fields.js';

const BURST_FACTOR = 8;

interface Uses {
  samples: number;
  /** How many the samples stand for. */
  calls: number;
  writes: number;
}

interface Second {
  readonly fromUs: number;
  /** By the stored database as a char, and the key. */
  readonly keys: Map<string, Uses>;
}

export class KeySampler {
  isOn = false;
  /** One request in so many is chosen. */
  #every = 1;
  #untilNext = 1;
  /** In this second: the samples that were taken since `#every` was set, and those that all requests would have been. */
  #taken = 0;
  #offered = 0;
  #seconds: Second[] = [];
  #askedUs = 0;
  #timer: Timer | undefined;

  /** `chance` gives numbers from 0 to below 1. */
  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
    private readonly chance: () => number,
  ) {}

  /** A request runs. `client.db` is the stored database. */
  note(row: DescribedCommand, args: readonly Buffer[], client: { readonly db: number }): void {
    if (--this.#untilNext === 0) this.#sample(row, args, client.db);
  }

  /** The keys of the last seconds, in no order, with their stored databases. Sampling begins, or goes on. */
  ask(): { readonly seconds: number; readonly keys: HotKey[] } {
    this.#askedUs = this.clock.monotonicUs();
    const [first] = this.#seconds;
    if (first === undefined) {
      this.#begin();
      return { seconds: 0, keys: [] };
    }
    const seconds = Math.max(1, this.#askedUs - first.fromUs) / US_PER_MS / MS_PER_S;
    const sums = new Map<string, Uses>();
    for (const { keys } of this.#seconds) for (const [name, uses] of keys) add(sums, name, uses);
    const keys: HotKey[] = [];
    for (const [name, { samples, calls, writes }] of sums) {
      if (samples < SAMPLES_MIN && calls > samples) continue;
      keys.push({
        db: name.charCodeAt(0),
        key: name.slice(1),
        perSecond: calls / seconds,
        writesPerSecond: writes / seconds,
      });
    }
    return { seconds, keys };
  }

  stop(): void {
    this.isOn = false;
    this.#timer?.stop();
    this.#seconds = [];
  }

  #begin(): void {
    this.isOn = true;
    this.#offered = 0;
    this.#nextSecond();
    this.#timer = this.timers.every(MS_PER_S, () => {
      if (this.clock.monotonicUs() - this.#askedUs >= SAMPLING_MS * US_PER_MS) this.stop();
      else this.#nextSecond();
    });
  }

  #nextSecond(): void {
    this.#seconds = [...this.#seconds.slice(-SAMPLED_SECONDS), { fromUs: this.clock.monotonicUs(), keys: new Map() }];
    this.#chooseOneIn(Math.max(1, Math.ceil(this.#offered / SAMPLES_PER_SECOND)));
    this.#offered = 0;
  }

  #chooseOneIn(every: number): void {
    this.#every = every;
    this.#taken = 0;
    this.#draw();
  }

  /** Each request has the same chance. With even gaps, a client that asks for its keys in turn would show one of them only. */
  #draw(): void {
    this.#untilNext = 1 + Math.floor(Math.log(1 - this.chance()) / Math.log(1 - 1 / this.#every));
  }

  #sample(row: DescribedCommand, args: readonly Buffer[], db: number): void {
    const positions = keyPositions(row, args) ?? [];
    const stride = Math.max(1, Math.ceil(positions.length / SAMPLED_KEYS_MAX));
    const calls = this.#every * stride;
    const second = this.#seconds.at(-1);
    let cost = positions.length === 0 ? 1 : 0;
    for (let at = Math.floor(this.chance() * stride); at < positions.length; at += stride) {
      const key = args[positions[at]];
      cost += 1 + Math.floor(key.length / SAMPLE_BYTES);
      // A longer one is refused.
      if (second === undefined || row.keys === undefined || key.length > KEY_BYTES_MAX) continue;
      const writes = keyFlags(row.keys, positions[at], args).includes('RO') ? 0 : calls;
      add(second.keys, String.fromCharCode(db) + key.toString('latin1'), { samples: 1, calls, writes });
    }
    this.#offered += cost * this.#every;
    this.#taken += cost;
    // Far more requests come than in the second before.
    if (this.#taken > 2 * SAMPLES_PER_SECOND) this.#chooseOneIn(this.#every * BURST_FACTOR);
    else this.#draw();
  }
}

function add(sums: Map<string, Uses>, name: string, { samples, calls, writes }: Uses): void {
  const sum = sums.get(name);
  if (sum === undefined) {
    sums.set(name, { samples, calls, writes });
    return;
  }
  sum.samples += samples;
  sum.calls += calls;
  sum.writes += writes;
}
