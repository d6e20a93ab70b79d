import type { Clock } from '../../cluster/ports/clock.js';
import { LOG_MERGE_MS, LOG_SCAN_MAX, LOG_TEXT_BYTES_MAX } from './limits.js';

export type DenialReason = 'command' | 'key' | 'channel' | 'auth';
/** Whether the request was sent directly, in a transaction or by a script. */
export type DenialContext = 'toplevel' | 'multi' | 'lua';

/** A denied request. All strings are latin1, with one character per byte. */
export interface DeniedAccess {
  readonly reason: DenialReason;
  readonly context: DenialContext;
  /** The denied command, key or channel. For a failed login, the name of the login command as the client sent it. */
  readonly object: string;
  readonly user: string;
  /** The client's `CLIENT LIST` line. */
  readonly client: string;
}

export interface LogEntry extends DeniedAccess {
  /** Number of identical denials merged into this entry. */
  readonly count: number;
  readonly id: number;
  /** Wall-clock times of the first and the latest denial. */
  readonly firstMs: number;
  readonly lastMs: number;
}

/** The entries of `ACL LOG`, newest first. */
export class AccessLog {
  #entries: readonly LogEntry[] = [];
  #nextId = 0;

  constructor(
    private readonly clock: Clock,
    private readonly lengthMax: () => number,
  ) {}

  get entries(): readonly LogEntry[] {
    return this.#entries;
  }

  /** Records a denial. A repeat within a minute is merged into the existing entry, which moves to the front. */
  add({ reason, context, object, user, client }: DeniedAccess): void {
    const nowMs = this.clock.nowMs();
    const entry = {
      reason,
      context,
      object: truncate(object),
      user: truncate(user),
      client,
      count: 1,
      id: this.#nextId,
      firstMs: nowMs,
      lastMs: nowMs,
    };
    const isSame = (known: LogEntry): boolean =>
      known.reason === reason &&
      known.context === context &&
      known.object === entry.object &&
      known.user === entry.user &&
      Math.abs(nowMs - known.lastMs) <= LOG_MERGE_MS;
    const existing = this.#entries.slice(0, LOG_SCAN_MAX).find(isSame);
    if (existing === undefined) this.#nextId++;
    else Object.assign(entry, { count: existing.count + 1, id: existing.id, firstMs: existing.firstMs });
    const others = this.#entries.filter((known) => known !== existing);
    // As in Redis, a lower limit takes effect with the next new entry, and a limit of 0 with any denial.
    const lengthMax = this.lengthMax();
    this.#entries = [entry, ...others].slice(0, existing === undefined || lengthMax === 0 ? lengthMax : undefined);
  }

  reset(): void {
    this.#entries = [];
  }
}

/** Truncates by copying, because a slice would keep the whole string in memory. */
function truncate(text: string): string {
  if (text.length <= LOG_TEXT_BYTES_MAX) return text;
  return Buffer.from(text.slice(0, LOG_TEXT_BYTES_MAX), 'latin1').toString('latin1');
}
