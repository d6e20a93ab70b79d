/**
 * Console sessions. The page sends its session token in a header, because a cookie would leak to every port of the
 * host.
 */
import { randomBytes } from 'node:crypto';
import type { Timer, Timers } from '../../cluster/ports/timers.js';
import { HttpError } from '../types/view/http-error.js';
import type { InProcessClient } from './in-process-client.js';
import { REQUESTS_MAX, SESSION_IDLE_MS, SESSIONS_MAX } from './limits.js';

const TOKEN_BYTES = 32;

/** One logged-in browser tab. It has two connections, so that reading a slow key does not delay status reports. */
export class ConsoleSession {
  readonly token = randomBytes(TOKEN_BYTES).toString('base64url');
  #db = 0;
  #keyQueue: Promise<unknown> = Promise.resolve();
  #inFlight = 0;

  constructor(
    readonly reports: InProcessClient,
    private readonly keys: InProcessClient,
  ) {}

  get isOpen(): boolean {
    return this.reports.isOpen && this.keys.isOpen;
  }

  /** Runs a request, or rejects with 429 if the session has too many in flight. */
  async run<Result>(request: () => Promise<Result>): Promise<Result> {
    if (this.#inFlight >= REQUESTS_MAX) throw new HttpError(429, 'Too many requests in flight for this session.');
    this.#inFlight++;
    try {
      return await request();
    } finally {
      this.#inFlight--;
    }
  }

  /** Runs `work` in database `db`, after all earlier key operations of this session have finished. */
  inDatabase<Result>(db: number, work: (client: InProcessClient) => Promise<Result>): Promise<Result> {
    const done = this.#keyQueue.then(async () => {
      if (db !== this.#db) await this.keys.call('SELECT', String(db));
      this.#db = db;
      return work(this.keys);
    });
    this.#keyQueue = done.catch(() => undefined);
    return done;
  }

  close(): void {
    this.reports.close();
    this.keys.close();
  }
}

export class ConsoleSessions {
  /** Least recently used first. */
  readonly #byToken = new Map<string, { readonly session: ConsoleSession; readonly idle: Timer }>();

  constructor(private readonly timers: Timers) {}

  add(session: ConsoleSession): void {
    const [oldest] = this.#byToken.keys();
    if (oldest !== undefined && this.#byToken.size >= SESSIONS_MAX) this.end(oldest);
    const idle = this.timers.after(SESSION_IDLE_MS, () => this.end(session.token));
    this.#byToken.set(session.token, { session, idle });
  }

  /**
   * Returns the session for a token and resets its idle timer. Throws an `HttpError` if the session has ended, e.g.
   * because its user was deleted.
   */
  of(token: string): ConsoleSession {
    const session = this.#remove(token);
    if (session?.isOpen !== true) {
      session?.close();
      throw new HttpError(401, 'Please log in.');
    }
    this.add(session);
    return session;
  }

  end(token: string): void {
    this.#remove(token)?.close();
  }

  endAll(): void {
    for (const token of this.#byToken.keys()) this.end(token);
  }

  #remove(token: string): ConsoleSession | undefined {
    const known = this.#byToken.get(token);
    known?.idle.stop();
    this.#byToken.delete(token);
    return known?.session;
  }
}
