/**
 * Resolves host names for dials. A system lookup cannot be cancelled, and occupies a thread of the pool that also
 * serves the disk. libuv gives lookups half of that pool and queues the rest, so all dials of a name share one lookup.
 */
import type { Timers } from '../ports/timers.js';
import { KNOWN_HOSTS_MAX, LOOKUP_FALLBACK_MS, LOOKUP_TIMEOUT_MS } from './limits.js';

export interface HostAddress {
  readonly address: string;
  readonly family: number;
}

export type LookupResult = HostAddress[] | NodeJS.ErrnoException;
type LookupCallback = (result: LookupResult) => void;

export class HostResolver {
  /** The dials that wait for each lookup in flight. */
  readonly #waiting = new Map<string, Set<LookupCallback>>();
  /**
   * The last answer for each name, oldest first. An outdated one is safe, because the handshake identifies the other
   * end.
   */
  readonly #known = new Map<string, HostAddress[]>();

  constructor(
    private readonly timers: Pick<Timers, 'after'>,
    private readonly lookUp: (host: string, callback: LookupCallback) => void,
  ) {}

  /** Calls back once, within `LOOKUP_TIMEOUT_MS`. Falls back to the last answer if the name server is slow or fails. */
  resolve(host: string, callback: LookupCallback): void {
    const inFlight = this.#waiting.get(host);
    const waiting = inFlight ?? new Set<LookupCallback>();
    const known = this.#known.get(host);
    const finish = (result: LookupResult): void => {
      timer.stop();
      waiting.delete(finish);
      callback(result);
    };
    const timer = this.timers.after(known === undefined ? LOOKUP_TIMEOUT_MS : LOOKUP_FALLBACK_MS, () =>
      finish(known ?? new Error(`no DNS answer for ${host} within ${LOOKUP_TIMEOUT_MS} ms`)),
    );
    waiting.add(finish);
    if (inFlight !== undefined) return;
    this.#waiting.set(host, waiting);
    this.lookUp(host, (result) => {
      this.#waiting.delete(host);
      this.#remember(host, result);
      for (const notify of waiting) notify(this.#known.get(host) ?? result);
    });
  }

  #remember(host: string, result: LookupResult): void {
    if (!Array.isArray(result)) {
      if (result.code === 'ENOTFOUND') this.#known.delete(host);
      return;
    }
    this.#known.delete(host);
    this.#known.set(host, result);
    const [oldest] = this.#known.keys();
    if (this.#known.size > KNOWN_HOSTS_MAX) this.#known.delete(oldest);
  }
}
