/** `CLIENT TRACKING`: sends invalidations to this node's clients when keys they may have cached change. */
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { WriteListener } from '../../../cluster/services/tracking/subscription.js';
import type { Tracking } from '../../../cluster/services/tracking/tracking.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { Tracker, type TrackerOptions } from '../../net/connection/tracker.js';
import type { Command, CommandTable } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import { brokenRedirect, invalidation, pushToTarget } from './invalidation.js';
import type { RedirectSender } from './redirect-sender.js';
import { TrackedKeys } from './tracked-keys.js';

/** Script commands count as reads of their declared keys, which are fetched before the script accesses them. */
const SCRIPTS: readonly string[] = ['eval', 'evalsha', 'fcall', 'eval_ro', 'evalsha_ro', 'fcall_ro'];

const EVICTED_PER_TICK = 10_000;
/** An invalidation waits between once and twice this long for the reply to a read of its key. */
const DEFERRED_MS = 100;

interface TrackingParts {
  readonly timers: Timers;
  /** The feed of writes from all nodes. */
  readonly writes: Pick<Tracking, 'begin' | 'end' | 'keepPrefixes' | 'register' | 'unregister' | 'whenAnnounced'>;
  readonly clients: { byId(id: number): ClientConnection | undefined };
  readonly redirects: Pick<RedirectSender, 'add' | 'flush' | 'onBroken' | 'send'>;
  readonly commands: CommandTable;
  /** Maximum tracked keys, or 0 for no limit. */
  readonly keysMax: () => number;
  /** Commits the writes that would otherwise wait for the end of the tick. */
  readonly commitNow: () => void;
}

/** Called with the name of a written key, or with undefined if any key may have changed. */
export type WriteObserver = (name: string | undefined) => void;

const NOOP = (): void => undefined;

function keyNames({ row }: Command, args: readonly Buffer[]): string[] {
  return (keyPositions(row, args) ?? []).flatMap((at) => args[at]?.toString('latin1') ?? []);
}

export class TrackedClients implements WriteListener {
  readonly #parts: TrackingParts;
  /** The execution of the transaction, if any, in which a client has last turned tracking on. */
  readonly #begunInTransaction = new WeakMap<Tracker, object>();
  readonly #trackers = new Set<Tracker>();
  readonly #keys = new TrackedKeys<Tracker>(({ client }) => client === undefined);
  /** `BCAST` clients, by key prefix. */
  readonly #byPrefix = new Map<string, Set<Tracker>>();
  /** Called synchronously for every write. */
  readonly #observers = new Set<WriteObserver>();
  /** Trackers with invalidations to send at the end of this tick. */
  #due = new Set<Tracker>();
  /** Trackers with invalidations that wait for a reply. */
  readonly #deferring = new Set<Tracker>();
  /** Sequence number of the latest change. */
  #changes = 0;
  /** The tracker of the client whose command is currently on the call stack. */
  #running: Tracker | undefined;
  #isEvictionDue = false;

  constructor(parts: TrackingParts) {
    this.#parts = parts;
    parts.redirects.onBroken = (targets, cause) => {
      for (const tracker of this.#trackers) {
        if (!targets.has(tracker.options.redirect)) continue;
        this.#reportBroken(tracker);
        // The target may still be connected, and must not appear to work.
        if (cause === 'failed') tracker.client?.closeAfterReplies();
      }
    };
  }

  /** Statistics for `INFO`. */
  get clientCount(): number {
    return this.#trackers.size;
  }

  get keyCount(): number {
    return this.#keys.size;
  }

  get itemCount(): number {
    return this.#keys.items;
  }

  get prefixCount(): number {
    return this.#byPrefix.size;
  }

  /**
   * Enables tracking and adds `prefixes`. Resolves once changes on every node will reach the client. For a client
   * already tracking with `BCAST`, this is a barrier: it resolves after all earlier writes have been collected from the
   * other nodes. `targetNode` is given if the `REDIRECT` target is connected to another node.
   */
  async begin(
    client: ClientConnection,
    options: TrackerOptions,
    prefixes: readonly string[],
    targetNode?: Peer,
  ): Promise<void> {
    const tracker = client.tracker ?? this.#createTracker(client, options);
    if (client.execution !== undefined) this.#begunInTransaction.set(tracker, client.execution);
    client.tracker = tracker;
    tracker.options = options;
    tracker.isBroken = false;
    this.#trackers.add(tracker);
    for (const prefix of options.isBroadcast && prefixes.length === 0 ? [''] : prefixes) {
      tracker.prefixes.add(prefix);
      const trackers = this.#byPrefix.get(prefix) ?? new Set();
      this.#byPrefix.set(prefix, trackers.add(tracker));
    }
    const { redirects, writes } = this.#parts;
    if (targetNode !== undefined) redirects.add(options.redirect, targetNode);
    await writes.begin(this, options.isBroadcast ? this.#prefixes() : undefined);
    tracker.endDeferrals(this.#changes);
    if (targetNode === undefined) return;
    this.#flush(tracker);
    await redirects.flush(options.redirect);
  }

  end(client: ClientConnection): void {
    const { tracker } = client;
    if (tracker === undefined) return;
    client.tracker = undefined;
    // The key table may still reference the tracker, and must not keep the connection alive.
    tracker.client = undefined;
    tracker.end = NOOP;
    this.#trackers.delete(tracker);
    for (const prefix of tracker.prefixes) {
      const trackers = this.#byPrefix.get(prefix);
      trackers?.delete(tracker);
      if (trackers?.size === 0) this.#byPrefix.delete(prefix);
    }
    if (tracker.prefixes.size > 0) this.#parts.writes.keepPrefixes(this.#prefixes());
    if (this.#trackers.size > 0) return;
    for (const name of this.#observers.size > 0 ? this.#keys.names() : []) this.#parts.writes.unregister(name);
    this.#keys.clear();
    this.#stopIfUnused();
  }

  /** Resolves once `observer` will receive the writes of all nodes. */
  addObserver(observer: WriteObserver): Promise<unknown> {
    this.#observers.add(observer);
    return this.#parts.writes.begin(this, this.#prefixes());
  }

  removeObserver(observer: WriteObserver): void {
    this.#observers.delete(observer);
    this.#parts.writes.keepPrefixes(this.#prefixes());
    this.#stopIfUnused();
  }

  /** Runs a command of a client that tracks keys. */
  run(client: ClientConnection, tracker: Tracker, command: Command, args: readonly Buffer[], run: () => void): void {
    // A transaction's reads are registered up front, because it may fetch its keys as soon as it starts.
    const isOutermost = client.execution === undefined;
    if (isOutermost) {
      // Run the command in its own batch, so that its writes can be attributed to this client.
      this.#parts.commitNow();
      tracker.beginCommand(command.fullName);
      const { transaction } = client;
      if (command.fullName !== 'exec') {
        this.trackReads(client, tracker, args, command);
        this.#holdReply(client, tracker, [args]);
      } else if (transaction?.isAborted === false) {
        for (const request of transaction.requests) {
          const queued = this.#parts.commands.resolve(request);
          if (queued?.fullName === 'client|caching' && tracker.options.isOptIn) tracker.hasCachingFlag = true;
          this.trackReads(client, tracker, request, queued);
        }
        this.#holdReply(client, tracker, transaction.requests);
      }
    } else if (this.#begunInTransaction.get(tracker) === client.execution)
      this.#invalidateReads(tracker, command, args);
    const before = this.#running;
    this.#running = tracker;
    run();
    if (isOutermost) this.#parts.commitNow();
    this.#running = before;
    // If the reply was dequeued before the command's last write, flush that write's invalidations now.
    if (client.outstanding === 0) tracker.onReply(undefined);
  }

  /** Registers the keys that a request is about to read. Ignores all but read-only commands and scripts. */
  trackReads(client: ClientConnection, tracker: Tracker, args: readonly Buffer[], known?: Command): void {
    const command = known ?? this.#parts.commands.resolve(args);
    if (command?.row.flags.includes('readonly') || (command !== undefined && SCRIPTS.includes(command.fullName)))
      this.trackKeys(client, tracker, args, command);
  }

  /** Like `trackReads`, for any command. */
  trackKeys(client: ClientConnection, tracker: Tracker, args: readonly Buffer[], command: Command): void {
    if (tracker.tracksReads) this.#track(client, tracker, keyNames(command, args));
  }

  /**
   * Call before a transaction fetches its keys. A script may read any of them undeclared, and would register it too
   * late for a change or expiry since the fetch.
   */
  trackFetched(
    client: ClientConnection,
    tracker: Tracker,
    requests: readonly (readonly Buffer[])[],
    wanted: readonly WantedKey[],
  ): void {
    const { commands } = this.#parts;
    if (!tracker.tracksReads || !requests.some((args) => SCRIPTS.includes(commands.resolve(args)?.fullName ?? '')))
      return;
    this.#track(
      client,
      tracker,
      wanted.map(({ address }) => address.key),
    );
  }

  #track(client: ClientConnection, tracker: Tracker, names: string[]): void {
    const slot = client.replies.last;
    if (names.length === 0 || slot === undefined) return;
    slot.reads ??= { names: [], startSequence: this.#changes };
    for (const name of names) slot.reads.names.push(name);
    tracker.beginRead(slot.reads, names);
    if (tracker.options.isBroadcast) return;
    for (const name of names) this.#keys.add(name, tracker);
    this.#parts.writes.register(names);
    this.evictKeys();
  }

  /** Invalidates the oldest keys while the table exceeds its limit. A large excess takes several ticks. */
  evictKeys(): void {
    const keysMax = this.#parts.keysMax();
    if (keysMax === 0 || this.#keys.size <= keysMax || this.#isEvictionDue) return;
    let left = EVICTED_PER_TICK;
    for (const name of this.#keys.names()) {
      const change = ++this.#changes;
      for (const tracker of this.#keys.take(name)) tracker.changed(name, '', change, false);
      this.#parts.writes.unregister(name);
      if (this.#keys.size <= keysMax) return;
      if (--left === 0) break;
    }
    this.#isEvictionDue = true;
    this.#parts.timers.endOfTick(() => {
      this.#isEvictionDue = false;
      this.evictKeys();
    });
  }

  reported(name: string | undefined, version: number): void {
    for (const observer of this.#observers) observer(name);
    if (name !== undefined && this.#running?.options.isNoLoop === true) this.#running.recordOwnWrite(name, version);
  }

  written(name: string, version: number): boolean {
    const change = ++this.#changes;
    for (const tracker of this.#keys.take(name)) {
      if (tracker.isOwn(name, version)) this.#keys.add(name, tracker);
      else tracker.changed(name, '', change, tracker === this.#running);
    }
    for (const [prefix, trackers] of this.#byPrefix) {
      if (!name.startsWith(prefix)) continue;
      for (const tracker of trackers) {
        if (!tracker.isOwn(name, version)) tracker.changed(name, prefix, change, tracker === this.#running);
      }
    }
    return this.#keys.has(name);
  }

  allWritten(cause: 'flush' | 'doubt'): void {
    const change = ++this.#changes;
    // Keep tracking the keys unless they were flushed: node-redis caches a reply that arrives together with this
    // message, so it still needs the key's next invalidation.
    if (cause === 'flush') this.#keys.clear();
    for (const tracker of this.#trackers) tracker.allChanged(change);
  }

  /** The transaction may have fetched these keys before it turned tracking on, so the client must not keep them. */
  #invalidateReads(tracker: Tracker, { row }: Command, args: readonly Buffer[]): void {
    if (!row.flags.includes('readonly') || tracker.options.isBroadcast) return;
    for (const at of keyPositions(row, args) ?? [])
      tracker.changed(args[at].toString('latin1'), '', ++this.#changes, true);
  }

  /**
   * Keeps the reply to a write from overtaking an invalidation that waits for further replicas. The client would
   * otherwise read the old value from its cache.
   */
  #holdReply(client: ClientConnection, tracker: Tracker, requests: readonly (readonly Buffer[])[]): void {
    const { commands, writes } = this.#parts;
    const slot = client.replies.last;
    const written = requests.flatMap((args) => {
      const command = commands.resolve(args);
      const mayWrite =
        command !== undefined && (command.row.flags.includes('write') || SCRIPTS.includes(command.fullName));
      return mayWrite ? [keyNames(command, args)] : [];
    });
    if (slot === undefined || written.length === 0) return;
    const names = tracker.options.isNoLoop ? [] : written.flat();
    slot.completesAfter = () => writes.whenAnnounced(names);
  }

  #prefixes(): string[] {
    return this.#observers.size > 0 ? [''] : [...this.#byPrefix.keys()];
  }

  #stopIfUnused(): void {
    if (this.#trackers.size + this.#observers.size === 0) this.#parts.writes.end();
  }

  #createTracker(client: ClientConnection, options: TrackerOptions): Tracker {
    const tracker: Tracker = new Tracker(
      client,
      options,
      (when) => {
        if (when === 'now') this.#flush(tracker);
        else if (when === 'soon') this.#flushSoon(tracker);
        else this.#flushLater(tracker);
      },
      this.#endCallback(client),
    );
    return tracker;
  }

  /**
   * A separate method, because closures created in one scope share their captures and would all keep the client alive.
   */
  #endCallback(client: ClientConnection): () => void {
    return () => this.end(client);
  }

  #flushLater(tracker: Tracker): void {
    if (this.#deferring.size === 0) this.#endDeferralsLater();
    this.#deferring.add(tracker);
  }

  #endDeferralsLater(): void {
    const upTo = this.#changes;
    this.#parts.timers.after(DEFERRED_MS, () => {
      for (const tracker of this.#deferring) {
        if (!tracker.endDeferrals(upTo)) this.#deferring.delete(tracker);
        this.#flushSoon(tracker);
      }
      if (this.#deferring.size > 0) this.#endDeferralsLater();
    });
  }

  #flushSoon(tracker: Tracker): void {
    if (this.#due.size === 0) this.#parts.timers.endOfTick(() => this.#flushAll());
    this.#due.add(tracker);
  }

  #flushAll(): void {
    const due = this.#due;
    this.#due = new Set();
    for (const tracker of due) this.#flush(tracker);
  }

  #flush(tracker: Tracker): void {
    for (const names of tracker.takeDue()) this.#send(tracker, names);
  }

  #send(tracker: Tracker, names: readonly string[] | undefined): void {
    const { client, options } = tracker;
    if (client === undefined) return;
    if (options.redirect === 0) {
      // RESP2 cannot interleave push messages with replies.
      if (client.resp === 3) client.replies.push(invalidation(3, names));
      return;
    }
    const target = this.#parts.clients.byId(options.redirect);
    if (target !== undefined) pushToTarget(target, names);
    else if (!this.#parts.redirects.send(options.redirect, names)) this.#reportBroken(tracker);
  }

  #reportBroken(tracker: Tracker): void {
    const { client, options } = tracker;
    tracker.isBroken = true;
    if (client?.resp === 3) client.replies.push(brokenRedirect(options.redirect));
  }
}
