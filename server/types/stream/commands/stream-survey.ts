/**
 * Selects the streams that a command with many of them has to read (`cluster/services/blocking/README.md`). A node
 * caches a summary of each stream with its version, so a stream that has not changed costs no read.
 */

import { BoundedCache } from '../../../../cluster/bytes/bounded-cache.js';
import type { Address } from '../../../../cluster/ring/address.js';
import { MISSING, UNKNOWN } from '../../../../cluster/services/blocking/key-versions.js';
import { READS_PER_STEP } from '../../../../cluster/services/blocking/limits.js';
import type { ObjectBytes } from '../../../../cluster/versioning/codec.js';
import type { Survey } from '../../../commands/blocking/blocking-attempts.js';
import type { Call } from '../../../commands/command.js';
import { CommandError } from '../../../commands/command-error.js';
import { callAll, type FunctionCall, readAll, SHARED_READ } from '../../../commands/function-call.js';
import { runProgram, type Steps, waitFor } from '../../../commands/program.js';
import type { Server } from '../../../commands/server.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import type { StreamPositions } from './stream-positions.js';
import { NO_STREAM, type StreamSummary, SUMMARY, summarize, summaryIn } from './stream-summary.js';
import type { XreadArguments } from './xread-arguments.js';
import { SEEN_INTERVAL_MS } from './xreadgroup-delivery.js';

/** The memory for a node's summaries, and what each takes without its name. */
const SUMMARIES_BYTES_MAX = 64 * 1024 * 1024;
const SUMMARY_BYTES = 256;
/** Resetting a consumer's idle time is a write to each stream, so a command with many streams does it less often. */
const SEEN_INTERVAL_MS_PER_STREAM = 10;
const SEEN_INTERVAL_MS_MAX = 30_000;
const SUMMARIZE = namedFunction(SUMMARY, summarize);

type Summaries = BoundedCache<{ readonly version: number; readonly summary: StreamSummary }>;
type Found = StreamSummary | CommandError;

const SUMMARIES = new WeakMap<Server, Summaries>();

export class StreamSurvey implements Survey {
  versions: Uint32Array | undefined;
  readonly #summaries: Summaries;
  readonly #request: FunctionCall;
  /** Separates the summaries for this consumer from others of the same stream. */
  readonly #prefix: string;

  constructor(
    private readonly call: Call,
    private readonly reading: XreadArguments,
    private readonly positions: StreamPositions,
    private readonly addresses: () => readonly Address[],
  ) {
    this.#summaries =
      SUMMARIES.get(call.server) ?? new BoundedCache(SUMMARIES_BYTES_MAX, ({ length }) => SUMMARY_BYTES + length);
    SUMMARIES.set(call.server, this.#summaries);
    const names = reading.group === undefined ? [] : [reading.group.name, reading.group.consumer];
    this.#request = [SUMMARIZE, ...names];
    this.#prefix = JSON.stringify(names.map((name) => name.toString('latin1')));
  }

  select(isWaiting: boolean, written?: ReadonlySet<string>): Promise<ReadonlySet<string> | CommandError> {
    return new Promise((resolve) => {
      runProgram(this.call.connection.clusterSession, () => this.#select(isWaiting, written), resolve);
    });
  }

  /**
   * A blocked client first finds one stream with entries at its leader, which responds only after the transactions on
   * it have committed. A survey of all streams then sees their other writes, and every earlier entry.
   */
  *#select(isWaiting: boolean, written: ReadonlySet<string> | undefined): Steps<ReadonlySet<string>> {
    if (!isWaiting || !this.positions.isChecked) return yield* this.#surveyAll(isWaiting);
    const suspects = written ?? (yield* this.#surveyAll(true));
    if (suspects.size === 0) return suspects;
    const addresses = this.addresses();
    const indexes = [...addresses.keys()].filter((at) => suspects.has(addresses[at].key));
    const calls = indexes.map((at) => [addresses[at], this.#request] as const);
    const replies = yield* callAll(this.call.connection.clusterSession, calls, 2, SHARED_READ);
    const due = indexes.filter((at, row) => this.#isDue(at, foundIn(replies[row]), true));
    if (due.length === 0 && written !== undefined) return new Set();
    return new Set([...due.map((at) => addresses[at].key), ...(yield* this.#surveyAll(true))]);
  }

  *#surveyAll(isWaiting: boolean): Steps<ReadonlySet<string>> {
    const { positions } = this;
    const { server, connection, slot } = this.call;
    const addresses = this.addresses();
    this.versions = undefined;
    const versions = new Uint32Array(addresses.length);
    const all: Found[] = [];
    const { changes } = server.node.keyVersions;
    for (let from = 0; from < addresses.length; from += READS_PER_STEP) {
      if (from > 0) yield* waitFor<void>((done) => server.timers.endOfTick(() => done(undefined)));
      const step = addresses.slice(from, from + READS_PER_STEP);
      if (!connection.replies.isFirst(slot)) yield* this.#afterEarlierWrites(step);
      const ofStep = yield* waitFor<Uint32Array>((done) => {
        void server.node.keyVersions.read(step).then((read) => done(undefined, read));
      });
      for (const found of yield* this.#summariesOf(step, ofStep, changes, isWaiting)) all.push(found);
      versions.set(ofStep, from);
    }
    if (server.node.keyVersions.changes !== changes && addresses.length > READS_PER_STEP) versions.fill(UNKNOWN);
    for (let at = 0; at < all.length && !positions.isChecked; at++) {
      const found = all[at];
      if (found instanceof CommandError) throw found;
      positions.check(at, found.lastId);
    }
    positions.isChecked = true;
    const due = new Set<string>();
    for (const [at, found] of all.entries()) {
      if (!this.#isDue(at, found, isWaiting)) continue;
      due.add(addresses[at].key);
      // Its read may fail or be refused, and the client must then be woken again.
      versions[at] = UNKNOWN;
    }
    this.versions = versions;
    return due;
  }

  /** A query for versions could overtake them, but a plain read cannot. */
  #afterEarlierWrites(addresses: readonly Address[]): Steps<void> {
    let left = addresses.length;
    return waitFor((done) =>
      this.call.connection.clusterSession.getMany(addresses, () => {
        if (--left === 0) done(undefined);
      }),
    );
  }

  /** `changes` is the count of `KeyVersions` before the versions were read. */
  *#summariesOf(
    addresses: readonly Address[],
    versions: Uint32Array,
    changes: number,
    isWaiting: boolean,
  ): Steps<Found[]> {
    const { server, connection } = this.call;
    const { keyVersions } = server.node;
    const stale: number[] = [];
    const all = addresses.map(({ name }, at): Found => {
      if (versions[at] === MISSING && this.reading.group === undefined) return NO_STREAM;
      const cached = this.#summaries.get(this.#prefix + name);
      if (cached?.version === versions[at]) return cached.summary;
      stale.push(at);
      return NO_STREAM;
    });
    // Otherwise the leader is asked, because it may have a write for which it will send no wake-up.
    const isCurrent = (row: number, object: ObjectBytes | undefined): boolean => {
      const [address, version] = [addresses[stale[row]], versions[stale[row]]];
      if (version !== UNKNOWN) return keyVersions.of(address, object) === version;
      return !isWaiting && keyVersions.hasFreshReads(address);
    };
    const calls = stale.map((at) => [addresses[at], this.#request] as const);
    const replies = yield* readAll(server, connection.clusterSession, calls, 2, isCurrent);
    for (const [row, at] of stale.entries()) {
      const summary = foundIn(replies[row]);
      all[at] = summary;
      if (summary instanceof CommandError || keyVersions.changes !== changes) versions[at] = UNKNOWN;
      // A key can be missing more than once, so that version says nothing about a later summary.
      else if (versions[at] > MISSING)
        this.#summaries.set(this.#prefix + addresses[at].name, { version: versions[at], summary });
    }
    return all;
  }

  /** Whether reading the stream may return something, report an error, or have a side effect. */
  #isDue(index: number, found: Found, isWaiting: boolean): boolean {
    if (found instanceof CommandError || this.positions.mayFind(index, found)) return true;
    if (isWaiting) return false;
    const { group, keys } = this.reading;
    // The read emits `keymiss`.
    if (group === undefined) return !found.exists && this.call.server.events.observedClasses.includes('m');
    const intervalMs = Math.min(
      SEEN_INTERVAL_MS_MAX,
      Math.max(SEEN_INTERVAL_MS, keys.length * SEEN_INTERVAL_MS_PER_STREAM),
    );
    return this.call.job.nowMs() - found.seenMs >= intervalMs;
  }
}

function foundIn(reply: Buffer | CommandError): Found {
  return reply instanceof CommandError ? reply : summaryIn(reply);
}
