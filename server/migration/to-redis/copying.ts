/** Copies a cluster to a Redis until it is stopped. After a lost connection it reconnects, to other nodes if necessary, and compares all keys. */
import { setTimeout } from 'node:timers/promises';
import { ErrorAtAddress, type NodeAddress } from '../../client/connection-options.js';
import { durationText } from '../../monitoring/status/amounts.js';
import { namedFirst } from './cluster-nodes.js';
import { CopyBook, keyOf } from './copy-book.js';
import { CopySession, type CopyTarget } from './copy-session.js';
import { Aborted, firstToOpen, Impossible, reasonOf } from './faults.js';
import { FINAL_PASSES_MAX, RECONNECT_PAUSE_MS, TIMEOUTS, type Timeouts } from './limits.js';
import { reconcile } from './reconcile.js';
import { Source } from './source.js';
import { Target } from './target.js';
import { libraryNames, mergeLibraries, replaceLibraries } from './target-libraries.js';

const WATCHDOG_PERIOD_MS = 100;
const MS_PER_SECOND = 1000;

/** What happens to keys that the target already has. Undefined: there must be none. */
export type Mode = 'replace' | 'merge' | undefined;

export class Copying {
  readonly book = new CopyBook();
  /** Why the last connection failed. Empty if none has. */
  fault = '';
  /** What could not be checked at the end. */
  warnings: readonly string[] = [];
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
  #target: Target | undefined;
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

  /** Makes `run` copy all that was written until now, and end. */
  stop(): void {
    this.isStopped = true;
    this.#onStop();
  }

  /** Makes `run` reject at once. */
  abort(): void {
    this.#onAbort(new Aborted('aborted'));
  }

  /** Resolves after `stop`, when the target is like the cluster except for the differences in the book. Rejects with the reason otherwise. */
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
        if (!this.#hasBegun || error instanceof Impossible) throw error;
        this.fault = reasonOf(error);
        this.book.isComplete = false;
      } finally {
        this.#disconnect();
      }
      await setTimeout(RECONNECT_PAUSE_MS);
    }
  }

  /** After `stop`, rejects once the copy is stuck or keeps starting over. */
  async #watchdog(): Promise<void> {
    await this.#stopped;
    const { book } = this;
    const { stalledMs } = this.#timeouts;
    const [stoppedMs, passes] = [performance.now(), book.passes];
    while (!this.#hasEnded) {
      if (performance.now() - Math.max(stoppedMs, book.progressMs) > stalledMs) {
        const reason = (this.session === undefined && this.fault) || 'the cluster or the target does not answer';
        throw new Error(`no progress for ${durationText(stalledMs / MS_PER_SECOND)}: ${reason}`);
      }
      if (book.passes - passes > FINAL_PASSES_MAX) {
        throw new Error(
          `the copy keeps starting over: ${this.fault || 'nodes lose their links, or databases are flushed'}`,
        );
      }
      await setTimeout(WATCHDOG_PERIOD_MS);
    }
  }

  async #attempt(attempt: number): Promise<void> {
    // Each attempt starts with another node: the last one may accept connections and still be cut off.
    const source = await firstToOpen(rotated(this.#sourceNodes, attempt), (node) => Source.open(node, this.#timeouts));
    this.#source = source;
    const target = await firstToOpen(rotated(this.#targetNodes, attempt), (node) =>
      Target.open(node, this.#timeouts),
    ).catch((error: unknown) => {
      throw new ErrorAtAddress(error);
    });
    this.#target = target;
    this.#targetNodes = namedFirst(this.#to, target.nodes);
    if (!this.#hasEnded) await Promise.race([source.lost, target.lost, this.#copy(source, target)]);
  }

  async #copy(source: Source, target: Target): Promise<void> {
    const nodes = await source.nodes();
    this.#sourceNodes = namedFirst(
      this.#from,
      nodes.map(({ address }) => address),
    );
    const id = await target.cartwheelId();
    if (nodes.some((node) => node.id === id)) throw new Impossible('both addresses are of the same cluster');
    const isFirst = !this.#hasBegun;
    if (isFirst) await this.#prepare(target);
    await target.confirm();
    const session = new CopySession(source, this.#copyTarget(target), this.book);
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
    if (source.outage !== undefined) throw new Impossible(source.outage);
  }

  #copyTarget(target: Target): CopyTarget {
    return {
      rdbVersion: target.rdbVersion,
      expiresFields: target.hasFieldTtls,
      confirm: () => target.confirm(),
      keys: () => target.keys(),
      write: (db, name, value) => target.write(db, name, value),
      remove: (db, name) => target.remove(db, name),
      writeLibraries: (payload) =>
        this.#mode === 'merge' ? mergeLibraries(target, payload, this.book) : replaceLibraries(target, payload),
    };
  }

  async #prepare(target: Target): Promise<void> {
    if (this.#mode === 'replace') {
      await target.askMasters('FLUSHALL');
      await target.askMasters('FUNCTION', 'FLUSH');
    } else if (this.#mode === 'merge') {
      for await (const { db, names } of target.keys()) {
        for (const name of names) this.book.keptKeys.add(keyOf(db, name.toString('latin1')));
        this.book.progressMs = performance.now();
      }
    } else {
      const hasKeys = (await target.databases()).length > 0;
      if (!hasKeys && (await libraryNames(target)).length === 0) return;
      throw new Impossible(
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
