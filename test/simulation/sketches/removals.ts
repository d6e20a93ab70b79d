/** The deletions, replacements and TTLs of one key, and which writes they may or must have removed. */
import type { Clients } from './clients.js';
import type { Request } from './timeline.js';

export const FATES = ['kept', 'deleted', 'expiring'] as const;
export type Fate = (typeof FATES)[number];

/** Covers the rounding of deadlines to milliseconds. */
const MARGIN_MS = 2;

export class Removals {
  readonly #removals: Request[] = [];
  readonly #expiries: { readonly request: Request; readonly ttlMs: number }[] = [];

  /** `blank` is a key of the same type that holds nothing. */
  constructor(
    private readonly clients: Clients,
    private readonly key: string,
    private readonly blank: string,
    readonly fate: Fate,
  ) {}

  /** Returns false if it has sent nothing. */
  maybeSend(side: number): boolean {
    const { clients, fate, key } = this;
    const { random } = clients;
    if (fate === 'kept' || !random.chance(0.1)) return false;
    if (fate === 'expiring' && random.chance(0.7)) {
      const ttlMs = random.pick([20, 300, 3_000, 1_000_000]);
      this.#expiries.push({ request: clients.send(side, ['pexpire', key, ttlMs]), ttlMs });
    } else
      this.#removals.push(clients.send(side, random.chance(0.8) ? ['del', key] : ['copy', this.blank, key, 'replace']));
    return true;
  }

  /** A removal takes only what it has seen, and a deadline only what was written before it. */
  mustShow(read: Request, write: Request): boolean {
    const { timeline } = this.clients;
    return (
      timeline.hasSeen(read, write) &&
      !this.#removals.some((removal) => timeline.mayHaveSeen(removal, write)) &&
      !this.#expiries.some(
        ({ request, ttlMs }) =>
          write.startMs < request.endMs + ttlMs + MARGIN_MS && read.endMs > request.startMs + ttlMs - MARGIN_MS,
      )
    );
  }

  /** Only for a read after the sides have synced. Deleting an expired key does nothing, and a renewal restores it. */
  mayShow(write: Request): boolean {
    const { timeline } = this.clients;
    const isSeenBy = (removal: Request): boolean => removal.reply !== undefined && timeline.hasSeen(removal, write);
    return this.fate === 'expiring' || !this.#removals.some(isSeenBy);
  }
}
