/** How far a copy is behind its source. */
const SAMPLES_MAX = 3600;
const MS_A_SECOND = 1000;

export class Lag {
  /** All before this offset is written here. */
  applied = 0;
  readonly #ask: () => Promise<number>;
  /** How much the source had written, and when. */
  #samples: { readonly offset: number; readonly atMs: number }[] = [];

  #isAsking = false;

  constructor(ask: () => Promise<number>) {
    this.#ask = ask;
  }

  /** Asks the source how much it has written. To be called every second. */
  async look(): Promise<void> {
    const atMs = performance.now();
    if (this.#isAsking) return;
    this.#isAsking = true;
    const offset = await this.#ask().catch(() => undefined);
    this.#isAsking = false;
    if (offset === undefined) return;
    this.#samples = this.#samples.filter((sample) => sample.offset > this.applied).slice(-SAMPLES_MAX);
    this.#samples.push({ offset, atMs });
  }

  get bytes(): number {
    return Math.max(0, (this.#samples.at(-1)?.offset ?? 0) - this.applied);
  }

  /** For how long the source has had something that is not here. */
  get seconds(): number {
    const first = this.#samples.find(({ offset }) => offset > this.applied);
    return first === undefined ? 0 : (performance.now() - first.atMs) / MS_A_SECOND;
  }
}
