/** One client's tracking state: its options and pending invalidations. */
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';
import { OWN_WRITES_MAX, RACING_KEYS_MAX } from './limits.js';

/** The part of a connection that tracking uses. */
export interface CachingClient {
  readonly resp: RespVersion;
  /** Number of commands awaiting a reply. */
  readonly outstanding: number;
  readonly replies: { push(bytes: Buffer): void };
  closeAfterReplies(): void;
}

/** The options of `CLIENT TRACKING`. */
export interface TrackerOptions {
  /** Id of the client that receives the invalidations, or 0 for no redirection. */
  readonly redirect: number;
  readonly isBroadcast: boolean;
  readonly isOptIn: boolean;
  readonly isOptOut: boolean;
  readonly isNoLoop: boolean;
}

/** Keys that a request reads. */
export interface ReadKeys {
  readonly names: string[];
  /** The change sequence number when the request started. */
  readonly startSequence: number;
}

/** Sends the pending invalidations: immediately, at the end of the tick ('soon'), or after `endDeferrals` ('later'). */
type Flush = (when: 'now' | 'soon' | 'later') => void;

export class Tracker {
  /** Undefined once tracking has ended. */
  client: CachingClient | undefined;
  options: TrackerOptions;
  /** Whether `CLIENT CACHING` applies to the current command or transaction. */
  hasCachingFlag = false;
  /** Whether the `REDIRECT` target has disconnected. */
  isBroken = false;
  readonly prefixes = new Set<string>();
  /** Called when the client disconnects. */
  end: () => void;
  readonly #flush: Flush;
  /** Pending invalidations: each key name, mapped to its matching prefix. */
  #due = new Map<string, string>();
  #isAllDue = false;
  /** The keys read by in-flight requests. */
  readonly #reading = new Set<ReadKeys>();
  /** The last in-flight request that reads each key. */
  readonly #lastReads = new Map<string, ReadKeys>();
  /** Invalidations that wait for a reply, because they would otherwise be sent both before and after it. */
  readonly #deferred = new Map<string, { readonly read: ReadKeys; readonly change: number }>();
  /**
   * Keys that changed while requests were in flight, so that a reply may still carry the old value. Maps each to the
   * change's sequence number.
   */
  readonly #racing = new Map<string, number>();
  #allRacingAt = 0;
  /** Key versions that this client wrote, for `NOLOOP`. */
  readonly #ownWrites = new Set<string>();
  /** Whether the `CLIENT CACHING` flag is to be cleared when the next command starts. */
  #isCachingConsumed = false;

  constructor(client: CachingClient, options: TrackerOptions, flush: Flush, end: () => void) {
    this.client = client;
    this.options = options;
    this.#flush = flush;
    this.end = end;
  }

  /** Whether the current command's reads are tracked. */
  get tracksReads(): boolean {
    const { isOptIn, isOptOut } = this.options;
    return isOptIn ? this.hasCachingFlag : !(isOptOut && this.hasCachingFlag);
  }

  /** Called at the start of each command. `CLIENT CACHING` applies only to the next command or transaction. */
  beginCommand(fullName: string): void {
    if (this.#isCachingConsumed) this.hasCachingFlag = false;
    this.#isCachingConsumed = fullName !== 'multi' && !fullName.startsWith('client|');
  }

  /**
   * Queues an invalidation. `change` is the sequence number. If the client's current command made the change
   * (`isOwnWrite`), the invalidation follows its reply, as in Redis.
   */
  changed(name: string, prefix: string, change: number, isOwnWrite: boolean): void {
    if (this.client === undefined) return;
    const read = this.#lastReads.get(name);
    if (read === undefined) this.#due.set(name, prefix);
    else this.#deferred.set(name, { read, change: this.#deferred.get(name)?.change ?? change });
    if (this.client.outstanding === 0) this.#racing.clear();
    else {
      this.#racing.delete(name);
      this.#racing.set(name, change);
      if (this.#racing.size > RACING_KEYS_MAX) this.#markAllRacing(change);
    }
    if (read !== undefined) this.#flush('later');
    else if (!isOwnWrite) this.#flush('soon');
  }

  /**
   * Stops waiting for replies with the changes up to the sequence number `upTo`. The client may have cached the key
   * before it sent those requests. Returns whether later changes still wait.
   */
  endDeferrals(upTo: number): boolean {
    for (const [name, { change }] of this.#deferred) {
      if (change > upTo) return true;
      this.#deferred.delete(name);
      this.#due.set(name, this.#prefixOf(name));
    }
    return false;
  }

  /** Queues an invalidation of all keys. */
  allChanged(change: number): void {
    this.#isAllDue = true;
    this.#markAllRacing(change);
    this.#flush('soon');
  }

  /** Registers an in-flight read, or further `names` of it. Must be followed by `onReply`. */
  beginRead(reads: ReadKeys, names: readonly string[] = reads.names): void {
    this.#reading.add(reads);
    for (const name of names) this.#lastReads.set(name, reads);
  }

  /**
   * Called after each reply. Invalidates any key that changed while the request was reading it. As in Redis,
   * invalidations for the client's own writes are also sent here.
   */
  onReply(reads: ReadKeys | undefined): void {
    if (reads !== undefined) this.#endRead(reads);
    if (this.#isAllDue || this.#due.size > 0) this.#flush(this.options.isBroadcast ? 'soon' : 'now');
  }

  #endRead(reads: ReadKeys): void {
    const { names, startSequence } = reads;
    this.#reading.delete(reads);
    for (const name of names) {
      if (this.#lastReads.get(name) === reads) this.#lastReads.delete(name);
      if ((this.#deferred.get(name)?.read ?? reads) !== reads) continue;
      if (this.#deferred.delete(name) || Math.max(this.#allRacingAt, this.#racing.get(name) ?? 0) > startSequence)
        this.#due.set(name, this.#prefixOf(name));
    }
    // Replies and `#racing` are both ordered, so changes from before this request cannot affect later ones.
    for (const [name, change] of this.#racing) {
      if (change > startSequence) break;
      this.#racing.delete(name);
    }
  }

  /**
   * Removes and returns the pending invalidations: one key list per message, or undefined for all keys. After clearing
   * its cache, a client such as node-redis may still cache in-flight replies, so their keys are first invalidated by
   * name.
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
    if (!this.options.isBroadcast) return [...due.keys()].map((name) => [name]);
    const byPrefix = new Map<string, string[]>();
    for (const [name, prefix] of due) {
      const names = byPrefix.get(prefix);
      if (names === undefined) byPrefix.set(prefix, [name]);
      else names.push(name);
    }
    return [...byPrefix.values()];
  }

  recordOwnWrite(name: string, version: number): void {
    this.#ownWrites.add(`${version} ${name}`);
    const [oldest] = this.#ownWrites;
    if (this.#ownWrites.size > OWN_WRITES_MAX && oldest !== undefined) this.#ownWrites.delete(oldest);
  }

  /** Whether this `NOLOOP` client wrote the version itself. */
  isOwn(name: string, version: number): boolean {
    return this.options.isNoLoop && version !== 0 && this.#ownWrites.has(`${version} ${name}`);
  }

  #markAllRacing(change: number): void {
    this.#racing.clear();
    this.#allRacingAt = change;
  }

  #prefixOf(name: string): string {
    for (const prefix of this.prefixes) if (name.startsWith(prefix)) return prefix;
    return '';
  }
}
