/**
 * Applies the replication stream to the cluster: each command once, in order.
 *
 * Commands that arrive together run as one transaction, which is faster and keeps the source's transactions atomic. A
 * command is never retried. If it fails, or may have another effect here, its keys are read from the source instead.
 * Such a value is ahead of the stream, so the commands that it already includes are skipped.
 */
import { moduleOfCommand, REDIS_MODULES } from '../../types/module-commands.js';
import { BULK_BYTES_MIN, bulkBytesMax } from '../to-redis/size-limit.js';
import { AheadKeys } from './ahead-keys.js';
import { type PlannedCommand, runBatch } from './batch.js';
import type { ShardView } from './cluster-keys.js';
import { CopyNeeded, FatalFollowError } from './errors.js';
import {
  BATCH_BYTES_MAX,
  BATCH_COMMANDS_MAX,
  BATCHES_IN_FLIGHT_MAX,
  REQUEST_BYTES_DEFAULT,
  STALE_KEYS_MAX,
  STALE_STREAM_BYTES_MAX,
} from './limits.js';
import { applySearchCommand, isSearchCommand } from './source-indexes.js';
import { type SourceCommand, wordsOf } from './source-parser.js';
import { StaleKeys } from './stale-keys.js';
import type { ClusterTarget } from './target.js';
import { type DbKey, isCollectionCommand, type TouchedKeys } from './touched-keys.js';
import type { ReadValue, ValueReader } from './value-reader.js';

const IGNORED: readonly string[] = ['ping', 'replconf', 'select'];
const CHANGES_DATABASES: readonly string[] = ['flushall', 'flushdb', 'swapdb'];
/** `SORT … STORE` reads keys that it does not name. `FUNCTION` could delete libraries that a merge keeps. */
const NEVER_REPLAYED: readonly string[] = ['sort', 'function'];
const REPLAYED_OF_MODULES: ReadonlySet<string> = new Set(REDIS_MODULES.flatMap(({ replayed }) => replayed.split(' ')));

function isReplayed(name: string): boolean {
  return moduleOfCommand(name) === undefined ? !NEVER_REPLAYED.includes(name) : REPLAYED_OF_MODULES.has(name);
}

/** A position in the stream, with the database that is selected there. */
interface Checkpoint {
  readonly offset: number;
  readonly db: number;
}

interface Batch {
  readonly commands: PlannedCommand[];
  bytes: number;
  /** The stream position after this batch. */
  after: Checkpoint;
  /** Strict keys and other keys can't share a transaction. */
  readonly isStrict: boolean;
  /** The value of `ShardView.changes` when the batch was started. */
  readonly changes: number | undefined;
}

export interface ReplayDeps {
  readonly target: ClusterTarget;
  readonly keys: TouchedKeys;
  readonly reader: ValueReader;
  /** Undefined if the source is not a Redis Cluster. */
  readonly shard?: ShardView | undefined;
}

export interface ReplayStart extends Checkpoint {
  /** An earlier run may have applied the commands up to this offset. */
  readonly maybeAppliedUntil: number;
}

export class Replay {
  /** How many commands were sent. */
  count = 0;
  /** Occurrences of each command that the cluster does not support. */
  readonly unknown: Map<string, number> = new Map();
  readonly #parts: ReplayDeps;
  readonly #ahead: AheadKeys;
  readonly #stale: StaleKeys;
  readonly #databases = new Set<number>();
  #transaction: SourceCommand[] = [];
  #received: Checkpoint;
  #applied: Checkpoint;
  #batch: Batch | undefined;
  #inFlight = 0;
  /** Outcomes are handled in the order in which the batches were sent. */
  #outcomes: Promise<void> = Promise.resolve();
  #wake: () => void = () => undefined;
  /** Whether a batch has failed since the last `settle`. */
  #hasFailed = false;
  /** The stream position at the last `settle`. */
  #settledAt: number;
  /** Valkey's modules have commands of the same names, but other values. Undefined until such a command arrives. */
  #isValkey: boolean | undefined;
  /** A longer command would make the node close the connection. Undefined until a long one arrives. */
  #bytesMax: number | undefined;

  constructor(parts: ReplayDeps, { offset, db, maybeAppliedUntil }: ReplayStart) {
    this.#parts = parts;
    this.#ahead = new AheadKeys(maybeAppliedUntil);
    this.#stale = new StaleKeys(parts.target, parts.reader, parts.shard, this.#ahead);
    this.#received = this.#applied = { offset, db };
    this.#settledAt = offset;
  }

  /** The stream position up to which all commands have been applied. */
  get applied(): Checkpoint {
    return this.#applied;
  }

  /** The offset after the last complete command or transaction received. A new link resumes there. */
  get position(): number {
    return this.#received.offset;
  }

  get keysRead(): number {
    return this.#stale.keysRead;
  }

  /** Processes the next command of the stream. Rejects with `CopyNeeded`, or if the source can't be reached. */
  async push(command: SourceCommand): Promise<void> {
    if (this.#transaction.length > 0 || command.name === 'multi') {
      this.#transaction.push(command);
      if (command.name !== 'exec') return;
    }
    const all = this.#transaction.length > 0 ? this.#transaction.slice(1, -1) : [command];
    this.#transaction = [];
    let { db } = this.#received;
    const commands: PlannedCommand[] = [];
    for (const each of all) {
      if (each.name === 'select') db = Number(wordsOf(each)[1]);
      if (isSearchCommand(each.name)) commands.push({ name: each.name, bytes: each.bytes, db, keys: [], probes: [] });
      else if (!IGNORED.includes(each.name) && !this.#parts.shard?.isControlCommand(each))
        commands.push(await this.#plan(each, db));
    }
    const after = { offset: command.end, db };
    if (this.#isRefetchDue) await this.settle();
    this.#ahead.advance(this.position);
    if (commands.some(changesDatabases)) await this.#runDatabaseStep(commands, after);
    else if (commands.length > 0) await this.#queueStep(commands, after.offset, after);
    this.#received = after;
    this.#checkpointIfIdle();
  }

  /** Discards a partially received transaction, which the new link will resend from `position`. */
  reconnect(): void {
    this.#transaction = [];
  }

  /** Marks keys to be read from the source. */
  markStale(keys: Iterable<DbKey>): void {
    this.#stale.add(keys);
  }

  /** Records that a value read directly from this source has been written to the cluster. */
  onRefetched({ key, offset }: ReadValue): void {
    this.#ahead.add(key, offset);
  }

  /**
   * After a failover, marks values that are ahead of the stream as stale. They may include writes that the new master
   * never received. Throws `CopyNeeded` if they are not all known by name.
   */
  markAheadStale(): void {
    if (this.position < this.#ahead.unknownUntil)
      throw new CopyNeeded('the source failed over while the copy was catching up');
    this.markStale(this.#ahead.take(this.position, () => true));
  }

  /** Called when the stream is idle. Sends the pending batch and re-reads the stale keys from the source. */
  async rest(): Promise<void> {
    await this.#send();
    if (this.position >= this.#ahead.unknownUntil && this.#stale.size > 0) await this.settle();
  }

  /** Waits until all received commands are applied and all stale keys are refetched. */
  async settle(): Promise<void> {
    await this.drain();
    while (this.#stale.size > 0) await this.#stale.refresh();
    this.#hasFailed = false;
    this.#settledAt = this.position;
    this.#checkpointIfIdle();
  }

  /** Waits until no batch is open or in flight. Does not need the source. */
  async drain(): Promise<void> {
    await this.#send();
    await this.#outcomes;
  }

  /** Whether stale keys can't wait for an idle stream. They hold back the applied offset. */
  get #isRefetchDue(): boolean {
    const { size } = this.#stale;
    const isOverdue = size > 0 && this.position - this.#settledAt >= STALE_STREAM_BYTES_MAX;
    return this.#hasFailed || size >= STALE_KEYS_MAX || isOverdue;
  }

  async #plan(command: SourceCommand, db: number): Promise<PlannedCommand> {
    const { target } = this.#parts;
    if (!this.#databases.has(db)) {
      const reply = await target.call(db, 'PING');
      if (reply instanceof Error)
        throw new FatalFollowError(`database ${db}: ${reply.message} (see the option databases)`);
      this.#databases.add(db);
    }
    const { name, bytes } = command;
    if (REPLAYED_OF_MODULES.has(name))
      this.#isValkey ??= /^valkey_version:/m.test(await this.#parts.reader.info('server'));
    if (bytes.length > BULK_BYTES_MIN)
      this.#bytesMax ??= await bulkBytesMax((...words) => target.call(db, ...words), REQUEST_BYTES_DEFAULT);
    const words = wordsOf(command);
    const keys = await this.#parts.keys.of(name, words, db);
    const names = keys.flatMap((key) => (key.db === db ? [key.name] : []));
    return { name, bytes, db, keys, probes: target.expiry.probesFor(name, words, names) };
  }

  /**
   * Adds the safe commands of one step (a command or transaction) to the batch. `end` is the stream offset after it.
   */
  async #queueStep(step: readonly PlannedCommand[], end: number, after: Checkpoint): Promise<void> {
    const { target, shard } = this.#parts;
    const commands: PlannedCommand[] = [];
    // Skipping a whole transaction would copy, for example, a large index with each document that it lists.
    for (const command of step) {
      // An index covers the keys that are written before and after it alike, so it need not wait for the batches.
      if (isSearchCommand(command.name))
        await applySearchCommand(target, command.name, wordsOf(command).slice(1), command.db);
      else if (this.#mayRun(command, end)) commands.push(command);
      else this.#skip([command], end);
    }
    const keys = commands.flatMap((command) => command.keys);
    const strictCount = keys.filter((key) => target.keyspaceOf(key)?.isStrict).length;
    const isStrict = strictCount > 0;
    if (commands.length === 0 || (isStrict && strictCount < keys.length)) {
      this.#skip(commands, end);
      return;
    }
    if (this.#batch?.isStrict === !isStrict) await this.#send();
    this.#batch ??= { commands: [], bytes: 0, after, isStrict, changes: shard?.changes() };
    const batch = this.#batch;
    batch.after = after;
    for (const command of commands) {
      batch.commands.push(command);
      batch.bytes += command.bytes.length;
    }
    if (batch.commands.length >= BATCH_COMMANDS_MAX || batch.bytes >= BATCH_BYTES_MAX) await this.#send();
  }

  /** Whether the command would have the same effect here as it had at the source. */
  #mayRun({ name, keys, bytes }: PlannedCommand, end: number): boolean {
    const { target, shard } = this.#parts;
    if (end <= this.#ahead.unknownUntil || this.unknown.has(name) || !isReplayed(name)) return false;
    if (this.#isValkey && REPLAYED_OF_MODULES.has(name)) return false;
    if (keys.length > 0 && bytes.length > (this.#bytesMax ?? bytes.length)) return false;
    return keys.every((key) => {
      if (this.#stale.has(key) || this.#ahead.includes(key, end)) return false;
      if (target.refused.has(key) || target.own?.has(key) || shard?.owns(key) === false) return false;
      // With `reconcile=siblings` a write to a string adds a value instead of replacing it.
      return !target.keyspaceOf(key)?.keepsSiblings || isCollectionCommand(name);
    });
  }

  #skip(commands: readonly PlannedCommand[], end: number): void {
    for (const { name, keys } of commands) {
      if (this.unknown.has(name)) this.#countUnknown(name);
      // `owns` also detects that a slot has started migrating.
      this.markStale(keys.filter((key) => key.db >= 0 && this.#parts.shard?.owns(key) === false));
      this.markStale(keys.filter((key) => !this.#ahead.includes(key, end)));
    }
  }

  /** Runs a command or transaction that contains a flush or `SWAPDB`, one command at a time. */
  async #runDatabaseStep(commands: readonly PlannedCommand[], after: Checkpoint): Promise<void> {
    if (this.#parts.target.own !== undefined) throw new CopyNeeded('the source flushed or swapped databases');
    try {
      for (const command of commands) {
        if (changesDatabases(command)) await this.#changeDatabases(command, after.offset);
        // A restart cannot resume in the middle of a source transaction, so the checkpoint stays at its start.
        else await this.#queueStep([command], after.offset, this.#received);
        await this.drain();
      }
    } catch (error) {
      // The step may be partly applied, so it can't be replayed after reconnecting.
      throw error instanceof FatalFollowError ? error : new CopyNeeded(error instanceof Error ? error.message : '');
    }
  }

  async #changeDatabases(command: PlannedCommand, end: number): Promise<void> {
    const { target } = this.#parts;
    const isSwap = command.name === 'swapdb';
    if (isSwap && (end <= this.#ahead.unknownUntil || target.refused.size > 0)) {
      throw new CopyNeeded('the source swapped databases');
    }
    await this.settle();
    const { failed } = await runBatch(await target.client(), [command]);
    if (failed.size > 0) throw new CopyNeeded(`${command.name.toUpperCase()} failed in the cluster`);
    this.count++;
    const databases = isSwap ? wordsOf(command).slice(1).map(Number) : [command.db];
    const ahead = this.#ahead.take(this.position, (db) => command.name === 'flushall' || databases.includes(db));
    // These values were read from the source after its `SWAPDB`, so replaying the swap has moved them to the wrong
    // database.
    if (isSwap) this.markStale(ahead.flatMap(({ name }) => databases.map((db) => ({ db, name }))));
  }

  async #send(): Promise<void> {
    const batch = this.#batch;
    if (batch === undefined) return;
    while (this.#inFlight >= BATCHES_IN_FLIGHT_MAX) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const running = runBatch(await this.#parts.target.client(), batch.commands);
    this.#batch = undefined;
    this.#inFlight++;
    this.#outcomes = this.#outcomes.then(async () => {
      const { failed, unknown } = await running;
      for (const name of unknown) this.#countUnknown(name);
      // An unknown command with keys is replaced by reading them. One without keys is lost.
      for (const { name, keys } of failed) {
        if (keys.length === 0 && unknown.includes(name)) this.#parts.target.leftBehind.addCommand(name);
      }
      this.#handleOutcome(batch, failed);
      this.count += batch.commands.length;
      this.#inFlight--;
      this.#checkpoint(batch.after);
      this.#checkpointIfIdle();
      this.#wake();
    });
  }

  /** Marks the keys of failed commands as stale, and those of later commands that used a stale key or a moving slot. */
  #handleOutcome({ commands, changes }: Batch, failed: ReadonlySet<PlannedCommand>): void {
    const { shard } = this.#parts;
    const hasMoved = changes !== shard?.changes();
    if (failed.size === 0 && this.#stale.size === 0 && !hasMoved) return;
    const isSuspect = (key: DbKey): boolean => this.#stale.has(key) || shard?.owns(key) === false;
    for (const command of commands) {
      if (failed.has(command) || command.keys.some(isSuspect)) this.markStale(command.keys);
    }
    this.#hasFailed ||= failed.size > 0;
  }

  #countUnknown(name: string): void {
    this.unknown.set(name, (this.unknown.get(name) ?? 0) + 1);
  }

  #checkpointIfIdle(): void {
    if (this.#inFlight === 0 && this.#batch === undefined) this.#checkpoint(this.#received);
  }

  #checkpoint(at: Checkpoint): void {
    const isWritten = this.#stale.size === 0 && at.offset >= this.#ahead.unknownUntil;
    if (isWritten && at.offset > this.#applied.offset) this.#applied = at;
  }
}

function changesDatabases({ name }: PlannedCommand): boolean {
  return CHANGES_DATABASES.includes(name);
}
