/** One client that caches keys: what it has chosen, and what it has yet to hear. */
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';
import { LATE_KEYS_MAX, OWN_WRITES_MAX } from './limits.js';

/** The parts of a connection that matter here. */
export interface CachingClient {
  readonly resp: RespVersion;
  /** Commands that are not answered yet. */
  readonly outstanding: number;
  readonly replies: { push(bytes: Buffer): void };
}

/** The options of `CLIENT TRACKING`. */
export interface TrackingChoice {
  /** The id of the client that gets the messages. 0: this one. */
  readonly redirect: number;
  readonly isBroadcast: boolean;
  readonly isOptIn: boolean;
  readonly isOptOut: boolean;
  readonly isNoLoop: boolean;
}

/** Keys that a request reads. */
export interface ReadKeys {
  readonly names: string[];
  /** How many changes there had been when the request began. */
  readonly began: number;
}

export class Tracker {
  /** Undefined: it tracks no more. */
  client: CachingClient | undefined;
  choice: TrackingChoice;
  /** Whether `CLIENT CACHING` was given for the present command or transaction. */
  isCachingGiven = false;
  /** Whether the client that should get the messages has gone. */
  isBroken = false;
  readonly prefixes = new Set<string>();
  /** Called when the client has gone. */
  end: () => void;
  /** Has it told what is due: at the end of the turn, or now. */
  readonly #tell: (when: 'soon' | 'now') => void;
  /** What it has to hear: names, each with the prefix that it begins with. */
  #due = new Map<string, string>();
  #isAllDue = false;
  /** What requests under way read. */
  readonly #reading = new Set<ReadKeys>();
  /** What has changed while requests were under way: a reply may still bring the old value. By name, with the number of the change. */
  readonly #late = new Map<string, number>();
  #allLate = 0;
  /** The versions that it has written itself. */
  readonly #own = new Set<string>();
  /** Whether the command is over for which `CLIENT CACHING` was given. */
  #isCachingOver = false;

  constructor(client: CachingClient, choice: TrackingChoice, tell: (when: 'soon' | 'now') => void, end: () => void) {
    this.client = client;
    this.choice = choice;
    this.#tell = tell;
    this.end = end;
  }

  /** Whether what the present command reads is tracked. */
  get tracksReads(): boolean {
    const { isOptIn, isOptOut } = this.choice;
    return isOptIn ? this.isCachingGiven : !(isOptOut && this.isCachingGiven);
  }

  /** Another command begins. What `CLIENT CACHING` says is for the next one, or for the next transaction. */
  commandBegins(fullName: string): void {
    if (this.#isCachingOver) this.isCachingGiven = false;
    this.#isCachingOver = fullName !== 'multi' && !fullName.startsWith('client|');
  }

  /**
   * A key has changed. `change`: how many there have been. `isByItself`: the present command of the client did that. It then
   * hears of it behind the reply, as in Redis.
   */
  changed(name: string, prefix: string, change: number, isByItself: boolean): void {
    if (this.client === undefined) return;
    this.#due.set(name, prefix);
    if (this.client.outstanding === 0) this.#late.clear();
    else {
      this.#late.delete(name);
      this.#late.set(name, change);
      if (this.#late.size > LATE_KEYS_MAX) this.#allAreLate(change);
    }
    if (!isByItself) this.#tell('soon');
  }

  /** Any key may have changed. */
  allChanged(change: number): void {
    this.#isAllDue = true;
    this.#allAreLate(change);
    this.#tell('soon');
  }

  /** A request is about to read keys. `answered` must follow. */
  reads(reads: ReadKeys): void {
    this.#reading.add(reads);
  }

  /**
   * A request was answered. If keys have changed that it has read, the client hears it again behind the reply. As in Redis, it
   * hears there of what it has changed itself.
   */
  answered(reads: ReadKeys | undefined): void {
    if (reads !== undefined) this.#hasRead(reads);
    if (this.#isAllDue || this.#due.size > 0) this.#tell(this.choice.isBroadcast ? 'soon' : 'now');
  }

  #hasRead(reads: ReadKeys): void {
    const { names, began } = reads;
    this.#reading.delete(reads);
    for (const name of names) {
      if (Math.max(this.#allLate, this.#late.get(name) ?? 0) > began) this.#due.set(name, this.#prefixOf(name));
    }
    // Requests are answered in their order, and the changes stand in theirs.
    for (const [name, change] of this.#late) {
      if (change > began) break;
      this.#late.delete(name);
    }
  }

  /**
   * What it has to hear now: a list for each message; undefined: all keys. Forgets it. A client that drops all that it has may still keep
   * what it is about to get, as node-redis does. So it hears of these keys by name first.
   */
  takeDue(): readonly (readonly string[] | undefined)[] {
    if (!this.#isAllDue) return this.#takeNames();
    this.#isAllDue = false;
    for (const { names } of this.#reading) for (const name of names) this.#due.set(name, this.#prefixOf(name));
    return [...this.#takeNames(), undefined];
  }

  #takeNames(): readonly (readonly string[])[] {
    const due = this.#due;
    this.#due = new Map();
    // As in Redis: one message for each key, or for each prefix.
    if (!this.choice.isBroadcast) return [...due.keys()].map((name) => [name]);
    const byPrefix = new Map<string, string[]>();
    for (const [name, prefix] of due) {
      const names = byPrefix.get(prefix);
      if (names === undefined) byPrefix.set(prefix, [name]);
      else names.push(name);
    }
    return [...byPrefix.values()];
  }

  /** The client itself has written this. */
  hasWritten(name: string, version: number): void {
    this.#own.add(`${version} ${name}`);
    const [oldest] = this.#own;
    if (this.#own.size > OWN_WRITES_MAX && oldest !== undefined) this.#own.delete(oldest);
  }

  /** Whether the client has written that version itself, and does not want to hear of it. */
  isOwn(name: string, version: number): boolean {
    return version !== 0 && this.#own.has(`${version} ${name}`);
  }

  #allAreLate(change: number): void {
    this.#late.clear();
    this.#allLate = change;
  }

  #prefixOf(name: string): string {
    for (const prefix of this.prefixes) if (name.startsWith(prefix)) return prefix;
    return '';
  }
}
