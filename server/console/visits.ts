/** The pages that are logged in. Each has a token, which it sends in a header: cookies would go to all ports of a host. */
import { randomBytes } from 'node:crypto';
import type { Timer, Timers } from '../../cluster/ports/timers.js';
import type { InsideClient } from './inside-client.js';
import { REQUESTS_MAX, VISIT_IDLE_MS, VISITS_MAX } from './limits.js';
import { Refusal } from './refusal.js';

const TOKEN_BYTES = 32;

/** One page that is logged in. It has two connections, so that a slow key does not hold up the verdict. */
export class Visit {
  readonly token = randomBytes(TOKEN_BYTES).toString('base64url');
  #db = 0;
  #keysFree: Promise<unknown> = Promise.resolve();
  #underWay = 0;

  constructor(
    readonly reports: InsideClient,
    private readonly keys: InsideClient,
  ) {}

  get isOpen(): boolean {
    return this.reports.isOpen && this.keys.isOpen;
  }

  /** Runs a request of the page, unless too many are under way. */
  async run<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    if (this.#underWay >= REQUESTS_MAX) throw new Refusal(429, 'Too many requests of this page are under way.');
    this.#underWay++;
    try {
      return await request();
    } finally {
      this.#underWay--;
    }
  }

  /** Runs `work` in a database, behind all earlier work on keys. */
  inDatabase<Result>(db: number, work: (client: InsideClient) => Promise<Result>): Promise<Result> {
    const done = this.#keysFree.then(async () => {
      if (db !== this.#db) await this.keys.ask('SELECT', String(db));
      this.#db = db;
      return work(this.keys);
    });
    this.#keysFree = done.catch(() => undefined);
    return done;
  }

  close(): void {
    this.reports.close();
    this.keys.close();
  }
}

export class Visits {
  /** The one that has asked last is last. */
  readonly #byToken = new Map<string, { readonly visit: Visit; readonly idle: Timer }>();

  constructor(private readonly timers: Timers) {}

  add(visit: Visit): void {
    const [oldest] = this.#byToken.keys();
    if (oldest !== undefined && this.#byToken.size >= VISITS_MAX) this.end(oldest);
    const idle = this.timers.after(VISIT_IDLE_MS, () => this.end(visit.token));
    this.#byToken.set(visit.token, { visit, idle });
  }

  /** The visit of a page that asks now. Throws a `Refusal` if it has ended, also because its user was removed. */
  of(token: string): Visit {
    const visit = this.#take(token);
    if (visit?.isOpen !== true) {
      visit?.close();
      throw new Refusal(401, 'Please log in.');
    }
    this.add(visit);
    return visit;
  }

  end(token: string): void {
    this.#take(token)?.close();
  }

  endAll(): void {
    for (const token of this.#byToken.keys()) this.end(token);
  }

  #take(token: string): Visit | undefined {
    const known = this.#byToken.get(token);
    known?.idle.stop();
    this.#byToken.delete(token);
    return known?.visit;
  }
}
