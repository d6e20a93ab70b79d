/** What the times of requests prove about which has seen which. Pure. */

export interface Request {
  readonly side: number;
  readonly startMs: number;
  /** Infinity while the request may still take effect. */
  endMs: number;
  /** Set once the request is acknowledged. */
  reply: string | undefined;
}

export class Timeline {
  readonly #requests: Request[] = [];
  /** The periods in which the sides could not reach each other, and knew that. */
  readonly #cuts: { readonly fromMs: number; toMs: number }[] = [];
  /** At `atMs`, every side had all writes that were acknowledged before `upToMs`. */
  readonly #syncs: { readonly upToMs: number; readonly atMs: number }[] = [];

  /** `linkMs` is the shortest delay between the sides if they are sites, and undefined within a cluster. */
  constructor(readonly linkMs: number | undefined) {}

  get acknowledged(): number {
    return this.#requests.filter(({ reply }) => reply !== undefined).length;
  }

  begin(side: number, startMs: number): Request {
    const request = { side, startMs, endMs: Number.POSITIVE_INFINITY, reply: undefined };
    this.#requests.push(request);
    return request;
  }

  cut(fromMs: number): void {
    this.#cuts.push({ fromMs, toMs: Number.POSITIVE_INFINITY });
  }

  healed(atMs: number): void {
    for (const cut of this.#cuts) cut.toMs = Math.min(cut.toMs, atMs);
  }

  /** No request may be in flight. One that is in doubt has now taken effect, or never will. */
  synced(upToMs: number, atMs: number): void {
    this.#syncs.push({ upToMs, atMs });
    for (const request of this.#requests) request.endMs = Math.min(request.endMs, atMs);
  }

  hasSeen(later: Request, earlier: Request): boolean {
    if (earlier.reply === undefined || earlier.endMs > later.startMs) return false;
    if (this.linkMs !== undefined && later.side === earlier.side) return true;
    return this.#syncs.some(({ upToMs, atMs }) => earlier.endMs <= upToMs && atMs <= later.startMs);
  }

  mayHaveSeen(later: Request, earlier: Request): boolean {
    if (later.side === earlier.side) return later.endMs >= earlier.startMs;
    if (later.endMs < earlier.startMs + (this.linkMs ?? 0)) return false;
    return !this.#cuts.some(({ fromMs, toMs }) => fromMs <= earlier.startMs && later.endMs < toMs);
  }
}
