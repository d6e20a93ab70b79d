/**
 * Copies a cluster to a Redis until it is stopped. After a lost connection it reconnects, to other nodes if necessary,
 * and compares all keys.
 */

import { setTimeout } from 'node:timers/promises';
import { type NodeAddress, RemoteServerError } from '../../client/connection-options.js';
import { durationText } from '../../monitoring/status/format.js';
import { namedFirst } from './cluster-nodes.js';
import { CopySession, type CopyTarget } from './copy-session.js';
import { CopyState, keyOf } from './copy-state.js';
import { refuseDamaged } from './damage-check.js';
import { Aborted, FatalCopyError, firstToOpen, reasonOf } from './errors.js';
import { FINAL_PASSES_MAX, RECONNECT_PAUSE_MS, TIMEOUTS, type Timeouts } from './limits.js';
import { reconcile } from './reconcile.js';
import { Source } from './source.js';
import { RedisTarget } from './target.js';
import { createAtMasters, dropAtMasters } from './target-indexes.js';
import { libraryNames, mergeLibraries, replaceLibraries } from './target-libraries.js';

const WATCHDOG_PERIOD_MS = 100;
const MS_PER_SECOND = 1000;

/** How to treat keys that the target already has. If undefined, the target must be empty. */
export type Mode = 'replace' | 'merge' | undefined;

export class CopyRun {
  readonly state = new CopyState();
  /** Why the last connection failed. Empty if none has. */
  lastError = '';
  /** Warnings about final checks that could not be completed. */
  warnings: readonly string[] = [];
  /** Called for each check that could not be made before the copy begins. */
  onWarning: (warning: string) => void = () => undefined;
  /** Undefined while not connected. */
  session: CopySession | undefined;
  isStopped = false;
  readonly #from: NodeAddress;
  readonly #to: NodeAddress;
  readonly #mode: Mode;
  readonly #timeouts: Timeouts;
  #sourceNodes: readonly NodeAddress[];
  #targetNodes: readonly NodeAddress[];
  #source: Source | undefined;
  #target: RedisTarget | undefined;
  /** Whether the target was checked or emptied. Errors before that are not retried. */
  #hasBegun = false;
  #hasEnded = false;
  #onStop: () => void = () => undefined;
  readonly #stopped = new Promise<void>((resolve) => {
    this.#onStop = resolve;
  });
  #onAbort: (reason: Aborted) => void = () => undefined;
  readonly #aborted = new Promise<never>((_, reject) => {
    this.#onAbort = reject;
  });

  constructor(from: NodeAddress, to: NodeAddress, mode: Mode, timeouts: Timeouts = TIMEOUTS) {
    this.#from = from;
    this.#to = to;
    this.#sourceNodes = [from];
    this.#targetNodes = [to];
    this.#mode = mode;
    this.#timeouts = timeouts;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Why the cluster may not show all acknowledged writes. */
  get outage(): string | undefined {
    return this.#source?.outage;
  }

  /** Makes `run` copy all writes made so far and then return. */
  stop(): void {
    this.isStopped = true;
    this.#onStop();
  }

  /** Makes `run` reject at once. */
  abort(): void {
    this.#onAbort(new Aborted('aborted'));
  }

  /**
   * Resolves after `stop`, once the target matches the cluster apart from the differences in `state`. Otherwise rejects
   * with the reason.
   */
  async run(): Promise<void> {
    try {
      await Promise.race([this.#copyWithRetries(), this.#watchdog(), this.#aborted]);
    } finally {
      this.#hasEnded = true;
      this.#disconnect();
    }
  }

  async #copyWithRetries(): Promise<void> {
    for (let attempt = 0; !this.#hasEnded; attempt++) {
      try {
        return await this.#attempt(attempt);
      } catch (error) {
        if (!this.#hasBegun || error instanceof FatalCopyError) throw error;
        this.lastError = reasonOf(error);
        this.state.isComplete = false;
      } finally {
        this.#disconnect();
      }
      await setTimeout(RECONNECT_PAUSE_MS);
    }
  }

  /** After `stop`, rejects once the copy is stuck or keeps starting over. */
  async #watchdog(): Promise<void> {
    await this.#stopped;
    const { state } = this;
    const { stalledMs } = this.#timeouts;
    const [stoppedMs, passes] = [performance.now(), state.passes];
    while (!this.#hasEnded) {
      if (performance.now() - Math.max(stoppedMs, state.progressMs) > stalledMs) {
        const reason = (this.session === undefined && this.lastError) || 'the cluster or the target does not answer';
        throw new Error(`no progress for ${durationText(stalledMs / MS_PER_SECOND)}: ${reason}`);
      }
      if (state.passes - passes > FINAL_PASSES_MAX) {
        throw new Error(
          `the copy keeps starting over: ${this.lastError || 'nodes lose their links, or databases are flushed'}`,
        );
      }
      await setTimeout(WATCHDOG_PERIOD_MS);
    }
  }

  async #attempt(attempt: number): Promise<void> {
    // Start each attempt at a different node, because the previous one may accept connections while partitioned from
    // its cluster.
    const source = await firstToOpen(rotated(this.#sourceNodes, attempt), (node) => Source.open(node, this.#timeouts));
    this.#source = source;
    const target = await firstToOpen(rotated(this.#targetNodes, attempt), (node) =>
      RedisTarget.open(node, this.#timeouts),
    ).catch((error: unknown) => {
      throw new RemoteServerError(error);
    });
    this.#target = target;
    this.#targetNodes = namedFirst(this.#to, target.nodes);
    if (!this.#hasEnded) await Promise.race([source.lost, target.lost, this.#copy(source, target)]);
  }

  async #copy(source: Source, target: RedisTarget): Promise<void> {
    const nodes = await source.nodes();
    this.#sourceNodes = namedFirst(
      this.#from,
      nodes.map(({ address }) => address),
    );
    const id = await target.cartwheelId();
    if (nodes.some((node) => node.id === id)) throw new FatalCopyError('both addresses belong to the same cluster');
    const isFirst = !this.#hasBegun;
    // Check before `--replace` empties the target.
    if (isFirst) for (const warning of await refuseDamaged(source, this.#timeouts)) this.onWarning(warning);
    if (isFirst) await this.#prepare(target);
    await target.confirm();
    const session = new CopySession(source, this.#copyTarget(target), this.state);
    if (!isFirst) session.changed(undefined);
    source.changed = (names) => session.changed(names);
    this.session = session;
    this.#hasBegun = true;
    await Promise.race([session.run(), this.#finish(source, session)]);
  }

  async #finish(source: Source, session: CopySession): Promise<void> {
    await this.#stopped;
    if (session !== this.session) return;
    this.warnings = await reconcile(source, this.#timeouts);
    await session.finish();
    if (source.outage !== undefined) throw new FatalCopyError(source.outage);
    this.warnings = [...this.warnings, ...(await refuseDamaged(source, this.#timeouts))];
  }

  #copyTarget(target: RedisTarget): CopyTarget {
    return {
      rdbVersion: target.rdbVersion,
      expiresFields: target.hasFieldTtls,
      confirm: () => target.confirm(),
      keys: () => target.keys(),
      write: (db, name, value) => target.write(db, name, value),
      remove: (db, name) => target.remove(db, name),
      createIndex: (args) => createAtMasters(target, args),
      dropIndex: (name) => dropAtMasters(target, name),
      writeLibraries: (payload) =>
        this.#mode === 'merge' ? mergeLibraries(target, payload, this.state) : replaceLibraries(target, payload),
    };
  }

  async #prepare(target: RedisTarget): Promise<void> {
    if (this.#mode === 'replace') {
      await target.callMasters('FLUSHALL');
      await target.callMasters('FUNCTION', 'FLUSH');
    } else if (this.#mode === 'merge') {
      for await (const { db, names } of target.keys()) {
        for (const name of names) this.state.keptKeys.add(keyOf(db, name.toString('latin1')));
        this.state.progressMs = performance.now();
      }
    } else {
      const hasKeys = (await target.databases()).length > 0;
      if (!hasKeys && (await libraryNames(target)).length === 0) return;
      throw new FatalCopyError(
        `the target has ${hasKeys ? 'keys' : 'functions'}: --replace deletes them, --merge keeps those that this cluster does not have`,
      );
    }
  }

  #disconnect(): void {
    for (const part of [this.session, this.#source, this.#target]) part?.close();
    this.session = undefined;
    this.#source = undefined;
    this.#target = undefined;
  }
}

function rotated<T>(items: readonly T[], by: number): readonly T[] {
  const at = by % items.length;
  return [...items.slice(at), ...items.slice(0, at)];
}
