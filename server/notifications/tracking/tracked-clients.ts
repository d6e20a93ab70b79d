/** `CLIENT TRACKING`: the clients of this node that cache keys, and hear when these change. */
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Tracking, WriteListener } from '../../../cluster/services/tracking/tracking.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Command, CommandTable } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import { brokenRedirect, invalidation } from './invalidation.js';
import { TrackedKeys } from './tracked-keys.js';
import { Tracker, type TrackingChoice } from './tracker.js';

/** Their keys are read before the script asks for them. */
const SCRIPTS: readonly string[] = ['eval', 'evalsha', 'fcall', 'eval_ro', 'evalsha_ro', 'fcall_ro'];

interface TrackingParts {
  readonly timers: Timers;
  /** Tells what is written in the cluster. */
  readonly writes: Pick<Tracking, 'begin' | 'catchUp' | 'end'>;
  readonly clients: { byId(id: number): ClientConnection | undefined };
  readonly commands: CommandTable;
  /** How many keys are tracked at most. 0: any number. */
  readonly keysMax: () => number;
  /** Commits the writes that would otherwise wait for the end of the tick. */
  readonly commitNow: () => void;
}

/** Undefined: any key may have been written. */
export type WriteHearer = (name: string | undefined) => void;

const HAS_ENDED = (): void => undefined;

export class TrackedClients implements WriteListener {
  readonly #parts: TrackingParts;
  readonly #trackers = new Set<Tracker>();
  readonly #keys = new TrackedKeys<Tracker>(({ client }) => client === undefined);
  /** Those that hear of all keys that begin so, with `BCAST`. */
  readonly #byPrefix = new Map<string, Set<Tracker>>();
  /** Those that hear of each write at once. */
  readonly #hearers = new Set<WriteHearer>();
  /** Who has something to hear at the end of this turn. */
  #due = new Set<Tracker>();
  /** How many changes there have been. */
  #changes = 0;
  /** Whose command runs in this call. */
  #running: Tracker | undefined;

  constructor(parts: TrackingParts) {
    this.#parts = parts;
  }

  /** Figures for `INFO`. */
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
   * Resolves when the client will be notified of every change on any node. `prefixes` are added to those that it has. For a client that
   * is already tracking with `BCAST` this is a barrier: it resolves after all earlier writes were collected from the other nodes.
   */
  begin(client: ClientConnection, choice: TrackingChoice, prefixes: readonly string[]): Promise<unknown> {
    const isBarrier = client.tracker !== undefined && choice.isBroadcast;
    const tracker = client.tracker ?? this.#trackerOf(client, choice);
    client.tracker = tracker;
    tracker.choice = choice;
    tracker.isBroken = false;
    this.#trackers.add(tracker);
    for (const prefix of choice.isBroadcast && prefixes.length === 0 ? [''] : prefixes) {
      tracker.prefixes.add(prefix);
      const trackers = this.#byPrefix.get(prefix) ?? new Set();
      this.#byPrefix.set(prefix, trackers.add(tracker));
    }
    return isBarrier ? this.#parts.writes.catchUp() : this.#parts.writes.begin(this);
  }

  end(client: ClientConnection): void {
    const { tracker } = client;
    if (tracker === undefined) return;
    client.tracker = undefined;
    // Keys may still name it, and must not keep the client.
    tracker.client = undefined;
    tracker.end = HAS_ENDED;
    this.#trackers.delete(tracker);
    for (const prefix of tracker.prefixes) {
      const trackers = this.#byPrefix.get(prefix);
      trackers?.delete(tracker);
      if (trackers?.size === 0) this.#byPrefix.delete(prefix);
    }
    if (this.#trackers.size > 0) return;
    this.#keys.clear();
    this.#rest();
  }

  /** Resolves when `hearer` hears of each write, wherever it is made. */
  hear(hearer: WriteHearer): Promise<unknown> {
    this.#hearers.add(hearer);
    return this.#parts.writes.begin(this);
  }

  unhear(hearer: WriteHearer): void {
    this.#hearers.delete(hearer);
    this.#rest();
  }

  /** Runs a command of a client that tracks keys. */
  run(client: ClientConnection, tracker: Tracker, command: Command, args: readonly Buffer[], run: () => void): void {
    // What a transaction reads is noted when it begins, because it may read its keys then.
    const isOutermost = client.executing === 0;
    if (isOutermost) {
      // A separate batch for this command attributes its writes to this client.
      this.#parts.commitNow();
      tracker.commandBegins(command.fullName);
      const { transaction } = client;
      if (command.fullName !== 'exec') this.reads(client, tracker, args, command);
      else if (transaction?.isDoomed === false) {
        for (const request of transaction.requests) this.reads(client, tracker, request);
      }
    }
    const before = this.#running;
    this.#running = tracker;
    run();
    if (isOutermost) this.#parts.commitNow();
    this.#running = before;
    // Its reply has left before its last write.
    if (client.outstanding === 0) tracker.answered(undefined);
  }

  /** A request is about to read its keys, if it is one that does. */
  reads(client: ClientConnection, tracker: Tracker, args: readonly Buffer[], known?: Command): void {
    const command = known ?? this.#parts.commands.resolve(args);
    if (command === undefined || !tracker.tracksReads) return;
    const { row, fullName } = command;
    if (!row.flags.includes('readonly') && !SCRIPTS.includes(fullName)) return;
    const names = (keyPositions(row, args) ?? []).flatMap((at) => args[at]?.toString('latin1') ?? []);
    const slot = client.replies.last;
    if (names.length === 0 || slot === undefined) return;
    if (slot.reads === undefined) {
      slot.reads = { names, began: this.#changes };
      tracker.reads(slot.reads);
    } else for (const name of names) slot.reads.names.push(name);
    if (tracker.choice.isBroadcast) return;
    for (const name of names) this.#keys.add(name, tracker);
    this.#makeRoom();
  }

  written(name: string, version: number): void {
    for (const hearer of this.#hearers) hearer(name);
    const change = ++this.#changes;
    for (const tracker of this.#keys.take(name)) {
      if (this.#isOwn(tracker, name, version)) this.#keys.add(name, tracker);
      else tracker.changed(name, '', change, tracker === this.#running);
    }
    for (const [prefix, trackers] of this.#byPrefix) {
      if (!name.startsWith(prefix)) continue;
      for (const tracker of trackers) {
        if (!this.#isOwn(tracker, name, version)) tracker.changed(name, prefix, change, tracker === this.#running);
      }
    }
  }

  allWritten(cause: 'flush' | 'doubt'): void {
    for (const hearer of this.#hearers) hearer(undefined);
    const change = ++this.#changes;
    // node-redis keeps a reply that comes together with this message. It must still hear of the next write of that key.
    if (cause === 'flush') this.#keys.clear();
    for (const tracker of this.#trackers) tracker.allChanged(change);
  }

  #rest(): void {
    if (this.#trackers.size + this.#hearers.size === 0) this.#parts.writes.end();
  }

  #trackerOf(client: ClientConnection, choice: TrackingChoice): Tracker {
    const tracker: Tracker = new Tracker(
      client,
      choice,
      (when) => {
        if (when === 'now') this.#tell(tracker);
        else this.#tellSoon(tracker);
      },
      this.#endOf(client),
    );
    return tracker;
  }

  /** A function by itself: all that are made in one place keep the client together. */
  #endOf(client: ClientConnection): () => void {
    return () => this.end(client);
  }

  /** Where too many keys are tracked, the first ones count as changed. */
  #makeRoom(): void {
    const keysMax = this.#parts.keysMax();
    while (keysMax > 0 && this.#keys.size > keysMax) {
      const name = this.#keys.oldest() ?? '';
      const change = ++this.#changes;
      for (const tracker of this.#keys.take(name)) tracker.changed(name, '', change, false);
    }
  }

  /** Whether the client has written that itself, and has chosen `NOLOOP`. Other replicas tell the same later. */
  #isOwn(tracker: Tracker, name: string, version: number): boolean {
    if (!tracker.choice.isNoLoop) return false;
    if (tracker === this.#running) tracker.hasWritten(name, version);
    return tracker.isOwn(name, version);
  }

  #tellSoon(tracker: Tracker): void {
    if (this.#due.size === 0) this.#parts.timers.endOfTurn(() => this.#tellAll());
    this.#due.add(tracker);
  }

  #tellAll(): void {
    const due = this.#due;
    this.#due = new Set();
    for (const tracker of due) this.#tell(tracker);
  }

  #tell(tracker: Tracker): void {
    for (const names of tracker.takeDue()) this.#send(tracker, names);
  }

  #send(tracker: Tracker, names: readonly string[] | undefined): void {
    const { client, choice } = tracker;
    if (client === undefined) return;
    if (choice.redirect === 0) {
      // RESP2 has no messages beside replies.
      if (client.resp === 3) client.replies.push(invalidation(3, names));
      return;
    }
    const heir = this.#parts.clients.byId(choice.redirect);
    if (heir === undefined) {
      tracker.isBroken = true;
      if (client.resp === 3) client.replies.push(brokenRedirect(choice.redirect));
    } else if (heir.resp === 3 || heir.subscriptions !== undefined) {
      heir.replies.push(invalidation(heir.resp, names));
    }
  }
}
