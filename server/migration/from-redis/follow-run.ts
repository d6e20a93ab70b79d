/**
 * Replicates a Redis server, or all masters of a Redis Cluster, into the Cartwheel cluster, and stores the progress
 * there.
 */

import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { slotOf } from '../../../cluster/ring/slots.js';
import type { NodeAddress } from '../../client/connection-options.js';
import type { NodeClient } from '../../client/node-client.js';
import { LeftBehind } from '../import-export/left-behind.js';
import type { ClusterKeys } from './cluster-keys.js';
import { ClusterWatch } from './cluster-watch.js';
import { CopyNeeded, FatalFollowError, TAKEN_OVER, TakenOver } from './errors.js';
import type { FollowState } from './follow-state.js';
import type { FollowProgress, LinkProgress } from './following.js';
import { FRESH_MS } from './lag.js';
import { OwnKeys, UNKNOWN_OWN_KEYS } from './own-keys.js';
import { RefusedKeys } from './refused-keys.js';
import { SourceFollower } from './source-follower.js';
import type { SourceNodes } from './source-nodes.js';
import { ClusterTarget, type ConnectionUse } from './target.js';
import { eraseCopy, listContents } from './target-contents.js';

/** Interval for polling the source's offset and slot layout. */
const POLL_MS = 1000;
/** How often the local state is checked. */
const CHECK_MS = 100;
/** Interval for storing the progress report in the cluster. It is also stored whenever a link changes state. */
const REPORT_MS = 2000;
/** How long `finish` waits to catch up on slots that have just migrated at the source. */
const ARRIVAL_MS = 30_000;

export interface FollowRunDeps {
  /** Opens a connection to a node. */
  readonly open: () => Promise<NodeClient>;
  readonly source: NodeAddress;
  /** Undefined if the source is not a Redis Cluster. */
  readonly nodes: SourceNodes | undefined;
  /** Identifies this run to the cluster. */
  readonly id: string;
  /** The replication state stored in the cluster when this run began. */
  readonly state: FollowState;
  /** Directory for the spool and, in a merge, the list of the cluster's pre-existing keys. */
  readonly directory: string;
  /** Whether module values are left behind instead of counting as refused. */
  readonly skipsModules?: boolean;
  readonly warn: (message: string) => void;
  /** Called when `problem` changes. */
  readonly onProblem?: (problem: string) => void;
}

export class FollowRun {
  readonly target: ClusterTarget;
  /** Whether this run has modified keys in the cluster, or is about to. */
  hasBegun = false;
  isStopped = false;
  followers: SourceFollower[] = [];
  readonly #parts: FollowRunDeps;
  #watch: ClusterWatch | undefined;
  /** Followers whose keys are in the cluster, or are about to be. */
  readonly #copied = new Set<SourceFollower>();
  #emptied: Promise<void> = Promise.resolve();
  /**
   * True right after a merge has listed the cluster's existing keys, when nothing has been copied from the source yet.
   */
  #hasOnlyOwnKeys = false;
  /** When `finish` was called. */
  #finishMs: number | undefined;
  #reported = { summary: '', atMs: 0 };

  constructor(parts: FollowRunDeps) {
    this.#parts = parts;
    const { keyspaces, note } = parts.state;
    const refused = new RefusedKeys(note?.refused);
    const leftBehind = new LeftBehind((description) => parts.warn(`left behind: ${description}`), note?.leftBehind);
    this.target = new ClusterTarget((use) => this.#open(use), keyspaces, refused, leftBehind, parts.skipsModules);
  }

  get isFinishing(): boolean {
    return this.#finishMs !== undefined;
  }

  /** Changes whenever something is copied. */
  get progress(): number {
    const applied = this.followers.map(({ replay }) => (replay === undefined ? 0 : replay.count + replay.keysRead));
    return applied.reduce((sum, count) => sum + count, this.target.keysWritten);
  }

  /** Describes what `run` is still waiting for after `finish` or `stop`. */
  get waitsFor(): string {
    if (this.target.lastError !== undefined) return `a link to the cluster (${this.target.lastError})`;
    return this.isStopped
      ? 'the cluster to confirm the last writes'
      : "the source's last writes, and for the cluster to confirm them";
  }

  /** Number of source slots that are treated as migrating. */
  get movingSlots(): number {
    return this.#watch?.keys.slots.moving.size ?? 0;
  }

  /** Why the cluster is out of sync even if its offsets match the source's. */
  get problem(): string | undefined {
    return this.followers.find(({ problem }) => problem !== undefined)?.problem ?? this.target.refused.summary;
  }

  /** After `run`: why keys may be missing or outdated, apart from those that were refused. */
  get incompleteReason(): string | undefined {
    const { followers } = this;
    if (followers.length === 0 || followers.some(({ replay }) => replay === undefined)) {
      return 'the copy is not complete';
    }
    const isBehind = !this.isFinishing && followers.some(({ lag }) => lag.bytes > 0);
    const reason =
      this.movingSlots > 0
        ? 'slots of the source were moving at the end'
        : followers.find(({ finalProblem }) => finalProblem !== undefined)?.finalProblem;
    if (reason === undefined && !isBehind) return undefined;
    return `the copy may not be complete: ${reason ?? 'it was behind the source at the end'}`;
  }

  /** Resolves after a stop, once everything received is written. Rejects on errors that need user action. */
  async run(): Promise<void> {
    try {
      if (this.#parts.state.source?.merges) await this.#findOwnKeys();
      for (let { note } = this.#parts.state; !this.isStopped; note = undefined) {
        await this.#copy(note).catch((error: unknown) => {
          if (!(error instanceof CopyNeeded)) throw error;
          this.#parts.warn(`${error.message}: copying everything again`);
        });
      }
      if (this.followers.length > 0) await this.#sendReport();
    } finally {
      this.target.close();
    }
  }

  /** Stops after catching up with the source's current offset, or as soon as that can't be confirmed. */
  finish(): void {
    this.#finishMs ??= performance.now();
  }

  /** Makes `run` apply the data received so far and then return. */
  stop(): void {
    this.isStopped = true;
    for (const follower of this.followers) follower.stop();
  }

  async #findOwnKeys(): Promise<void> {
    const { state, directory, warn } = this.#parts;
    const token = state.note?.ownKeys;
    if (token !== undefined) {
      this.target.own = await OwnKeys.load(directory, token);
      return;
    }
    // The merge was started by an earlier release, which did not record the cluster's pre-existing keys.
    if (state.note?.links.some(({ at }) => at !== undefined)) throw new FatalFollowError(UNKNOWN_OWN_KEYS);
    this.target.own = await OwnKeys.create(directory, listContents(this.target), warn);
    this.#hasOnlyOwnKeys = true;
  }

  /**
   * Performs one full or partial resync, then applies the replication stream. Rejects with `CopyNeeded` if a Redis
   * Cluster needs another full copy.
   */
  async #copy(note: FollowProgress | undefined): Promise<void> {
    const { source, nodes, directory, warn } = this.#parts;
    const kept = resumableLinks(note, nodes?.layout.masters.map((id) => nodes.addressOf(id)) ?? [source]);
    const running: Promise<void>[] = [];
    const aborter = new AbortController();
    const follow = (address: NodeAddress, keys?: ClusterKeys): SourceFollower => {
      const at = kept.find((link) => isAt(link, address))?.at;
      const empty = (requester: SourceFollower): Promise<void> => this.#empty(requester);
      const follower = new SourceFollower(address, at, { target: this.target, empty, keys, directory, warn });
      if (at !== undefined) this.#markCopied(follower);
      if (this.isStopped || aborter.signal.aborted) follower.stop();
      this.followers.push(follower);
      running.push(follower.run().catch((error: unknown) => aborter.abort(error)));
      return follower;
    };
    this.followers = [];
    this.#copied.clear();
    const watch = nodes && new ClusterWatch(nodes, follow);
    this.#watch = watch;
    if (nodes === undefined) follow(source);
    const watching = watch && this.#repeat(aborter, POLL_MS, () => watch.poll());
    void this.#repeat(aborter, POLL_MS, () => this.#poll());
    void this.#repeat(aborter, CHECK_MS, () => this.#stopIfFinished());
    void this.#repeat(aborter, CHECK_MS, () => this.#sendReportIfDue());
    const failed = once(aborter.signal, 'abort');
    await Promise.race([Promise.all(running), failed]);
    await watching;
    // Also wait for any followers that the last poll added.
    await Promise.race([Promise.all(running), failed]);
    // A slot may have begun to move in the last second.
    if (!aborter.signal.aborted) await watch?.poll().catch((error: unknown) => aborter.abort(error));
    for (const follower of this.followers) {
      if (aborter.signal.aborted) follower.abandon();
      follower.reader.close();
    }
    if (aborter.signal.reason instanceof CopyNeeded) await Promise.all(running);
    aborter.signal.throwIfAborted();
  }

  /** Runs `work` periodically until the run stops or fails. */
  async #repeat(aborter: AbortController, pauseMs: number, work: () => Promise<void> | void): Promise<void> {
    while (!this.isStopped && !aborter.signal.aborted) {
      try {
        await work();
      } catch (error) {
        aborter.abort(error);
      }
      await setTimeout(pauseMs);
    }
  }

  async #open(use: ConnectionUse): Promise<NodeClient> {
    const client = await this.#parts.open();
    const reply = await client.call('DYNAMO', 'FOLLOW', 'AS', this.#parts.id, use);
    if (!(reply instanceof Error)) return client;
    client.close();
    throw new TakenOver(reply.message);
  }

  #poll(): void {
    const { followers } = this;
    for (const follower of followers) follower.poll();
    if (followers.some(({ state }) => state !== 'following')) return;
    for (const key of this.target.refused.takeDue(performance.now())) {
      const owner = this.#watch?.keys.slots.ownerOf(slotOf(key.name));
      (followers.find((follower) => follower === owner) ?? followers[0]).replay?.markStale([key]);
    }
  }

  #stopIfFinished(): void {
    const sinceMs = this.#finishMs;
    if (sinceMs === undefined) return;
    const waitedMs = performance.now() - sinceMs;
    for (const follower of this.followers) follower.poll();
    const isLost = this.followers.some(
      ({ state, problem }) => state !== 'following' || (problem !== undefined && waitedMs > FRESH_MS),
    );
    const awaitsSlots = this.#watch?.maySlotsArrive(sinceMs) === true && waitedMs < ARRIVAL_MS;
    const hasAll = this.followers.every(({ lag }) => lag.hasReached(sinceMs));
    if (isLost || (hasAll && !awaitsSlots)) this.stop();
  }

  async #sendReportIfDue(): Promise<void> {
    // Ignore digits, so that a changing counter such as seconds of silence does not count as a new problem.
    const problem = this.problem?.replaceAll(/\d+/g, '');
    const summary = [problem, ...this.followers.map((follower) => this.#stateOf(follower))].join();
    const hasChanged = summary !== this.#reported.summary;
    if (!hasChanged && performance.now() - this.#reported.atMs < REPORT_MS) return;
    if (hasChanged && this.problem !== undefined && this.#reported.atMs > 0) this.#parts.onProblem?.(this.problem);
    this.#reported = { summary, atMs: performance.now() };
    await this.#sendReport();
  }

  /** Returns the link state to report. Nodes show `master_link_status:up` only in the `following` state. */
  #stateOf({ state, problem }: SourceFollower): LinkProgress['state'] {
    if (state !== 'following') return state;
    if (problem !== undefined || this.target.refused.size > 0) return 'connecting';
    return this.movingSlots > 0 ? 'copying' : state;
  }

  /** Sends the progress report. Resolves to whether the cluster stored it. */
  async #sendReport(): Promise<boolean> {
    const { target } = this;
    const client = await target.client();
    const links = this.followers.map((follower) => {
      const { address, position } = follower;
      return { host: address.host, port: address.port, state: this.#stateOf(follower), at: position };
    });
    const { problem } = this;
    const note: FollowProgress = {
      atMs: Date.now(),
      links,
      problem,
      refused: target.refused.note,
      leftBehind: target.leftBehind.descriptions,
      ownKeys: target.own?.token,
    };
    const reply = await client.call('DYNAMO', 'FOLLOW', 'NOTE', this.#parts.id, JSON.stringify(note)).catch(() => null);
    if (reply instanceof Error && reply.message === TAKEN_OVER) throw new TakenOver(reply.message);
    return Buffer.isBuffer(reply);
  }

  /** Deletes previously copied data before a follower's snapshot is written. */
  #empty(follower: SourceFollower): Promise<void> {
    const isRecopy = this.#copied.has(follower);
    // One master can't be recopied alone, because its keys are mixed with those of the others.
    if (isRecopy && this.#watch !== undefined) {
      throw new CopyNeeded(`${follower.address.host}:${follower.address.port} can't resume at the copy's offset`);
    }
    if (isRecopy || this.#copied.size === 0) this.#emptied = this.#erase();
    this.#markCopied(follower);
    return this.#emptied;
  }

  #markCopied(follower: SourceFollower): void {
    this.#copied.add(follower);
    this.hasBegun = true;
  }

  async #erase(): Promise<void> {
    // Report first, so that a restart after a crash cannot resume from offsets whose data was deleted.
    while (!(await this.#sendReport())) await setTimeout(POLL_MS);
    // Keys of an interrupted snapshot may still be in flight. Their errors no longer matter.
    await this.target.exclusively(async () => (await this.target.keys()).end()).catch(() => undefined);
    if (!this.#hasOnlyOwnKeys) await eraseCopy(this.target);
    this.#hasOnlyOwnKeys = false;
    this.target.refused.clear();
    this.target.leftBehind.clear();
  }
}

/**
 * Returns the saved links if every master can resume and every refused key is known by name. Otherwise returns none,
 * which forces a full copy.
 */
function resumableLinks(note: FollowProgress | undefined, masters: readonly NodeAddress[]): readonly LinkProgress[] {
  if (note === undefined || (note.refused !== undefined && note.refused.count > note.refused.keys.length)) return [];
  const { links } = note;
  const areKnown = masters.every((master) => links.some((link) => link.at !== undefined && isAt(link, master)));
  return areKnown && links.length === masters.length ? links : [];
}

function isAt(link: LinkProgress, { host, port }: NodeAddress): boolean {
  return link.host === host && link.port === port;
}
