/**
 * HOT PATH (`isOn`, `record`). Counts the keys of a random sample of requests while hot keys are being queried. The
 * sampling rate falls as load rises, so the overhead is constant. A lightly loaded node counts every request.
 */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { KEY_BYTES_MAX } from '../../../cluster/wire/limits.js';
import { type DescribedCommand, keyFlags, keyPositions } from '../../protocol/catalog/described-command.js';
import { HotKeyTracker } from '../node/hot-key-tracker.js';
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

/** `calls` and `writes` are estimated totals, extrapolated from the samples. */
type Metric = 'samples' | 'calls' | 'writes';

interface Second {
  readonly fromUs: number;
  /** A tracked key is the stored database number as one character, followed by the key name. */
  readonly keys: HotKeyTracker<Metric>;
}

export class KeySampler {
  isOn = false;
  /** On average, one request in `#oneIn` is sampled. */
  #oneIn = 1;
  #untilNext = 1;
  /**
   * For the current second: samples taken since `#oneIn` was last set, and the estimated count had every request been
   * sampled.
   */
  #taken = 0;
  #offered = 0;
  #seconds: Second[] = [];
  #lastQueryUs = 0;
  #timer: Timer | undefined;

  /** `random` returns numbers in [0, 1). */
  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
    private readonly random: () => number,
  ) {}

  /** Called for each request while sampling is on. `client.db` is the stored database number. */
  record(row: DescribedCommand, args: readonly Buffer[], client: { readonly db: number }): void {
    if (--this.#untilNext === 0) this.#sample(row, args, client.db);
  }

  /** Returns the recently sampled keys, hottest first, with stored database numbers. Starts or extends sampling. */
  query(): { readonly seconds: number; readonly keys: HotKey[] } {
    this.#lastQueryUs = this.clock.monotonicUs();
    const [first] = this.#seconds;
    if (first === undefined) {
      this.#start();
      return { seconds: 0, keys: [] };
    }
    const seconds = Math.max(1, this.#lastQueryUs - first.fromUs) / US_PER_MS / MS_PER_S;
    const sums = new HotKeyTracker<Metric>();
    for (const { keys } of this.#seconds) sums.addAll(keys);
    const keys: HotKey[] = [];
    for (const [name, { samples, calls, writes }] of sums.ranking('calls')) {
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

  #start(): void {
    this.isOn = true;
    this.#offered = 0;
    this.#nextSecond();
    this.#timer = this.timers.every(MS_PER_S, () => {
      if (this.clock.monotonicUs() - this.#lastQueryUs >= SAMPLING_MS * US_PER_MS) this.stop();
      else this.#nextSecond();
    });
  }

  #nextSecond(): void {
    this.#seconds = [
      ...this.#seconds.slice(-SAMPLED_SECONDS),
      { fromUs: this.clock.monotonicUs(), keys: new HotKeyTracker() },
    ];
    this.#setSampleRate(Math.max(1, Math.ceil(this.#offered / SAMPLES_PER_SECOND)));
    this.#offered = 0;
  }

  #setSampleRate(oneIn: number): void {
    this.#oneIn = oneIn;
    this.#taken = 0;
    this.#drawGap();
  }

  /**
   * Draws a random gap, so that every request is equally likely to be sampled. With fixed gaps, a client that cycles
   * through its keys could always be sampled on the same key.
   */
  #drawGap(): void {
    this.#untilNext = 1 + Math.floor(Math.log(1 - this.random()) / Math.log(1 - 1 / this.#oneIn));
  }

  #sample(row: DescribedCommand, args: readonly Buffer[], db: number): void {
    const positions = keyPositions(row, args) ?? [];
    const stride = Math.max(1, Math.ceil(positions.length / SAMPLED_KEYS_MAX));
    const calls = this.#oneIn * stride;
    const second = this.#seconds.at(-1);
    let cost = positions.length === 0 ? 1 : 0;
    for (let at = Math.floor(this.random() * stride); at < positions.length; at += stride) {
      const key = args[positions[at]];
      cost += 1 + Math.floor(key.length / SAMPLE_BYTES);
      // Keys over the length limit are rejected by the server, so they are not counted.
      if (second === undefined || row.keys === undefined || key.length > KEY_BYTES_MAX) continue;
      const writes = keyFlags(row.keys, positions[at], args).includes('RO') ? 0 : calls;
      second.keys.add(String.fromCharCode(db) + key.toString('latin1'), { samples: 1, calls, writes });
    }
    this.#offered += cost * this.#oneIn;
    this.#taken += cost;
    // Traffic is far higher than in the previous second: lower the sampling rate immediately.
    if (this.#taken > 2 * SAMPLES_PER_SECOND) this.#setSampleRate(this.#oneIn * BURST_FACTOR);
    else this.#drawGap();
  }
}
