/**
 * The users in this node's configuration, which compete with the replicated ones: the newer wins. An edit applies on
 * this node, and is replicated once a majority of the members has made it (README.md).
 */
import { withTimeout } from '../background/deadline.js';
import type { Failure } from '../failure.js';
import type { Membership } from '../membership/membership.js';
import type { NodeId } from '../ring/ring.js';
import { DurableRow } from '../storage/disk/durable-row.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import {
  backdate,
  type ConfigEntries,
  effectiveEntries,
  effectiveStamp,
  follow,
  overridden,
  reread,
  rewrite,
} from './config-edits.js';
import { newFacts } from './config-history.js';
import { decodePart, encodePart } from './config-message.js';
import { rollOut } from './config-rollout.js';
import { configRow } from './config-row.js';
import type { ConfigState } from './config-state.js';
import { FIRST_SYNC_TIMEOUT_MS } from './limits.js';
import {
  type ConfigChanges,
  ReplicatedConfig,
  type ReplicatedConfigDependencies,
  USER_HISTORY,
} from './replicated-config.js';

export interface LocalConfigDependencies extends ReplicatedConfigDependencies {
  readonly membership: Pick<Membership, 'members' | 'onChange'>;
  readonly replicated: ReplicatedConfig;
}

export class LocalConfig {
  readonly history: ReplicatedConfig;
  readonly #deps: LocalConfigDependencies;
  readonly #row: DurableRow<ConfigState>;
  #state: ConfigState;
  /** The states around `read`, until a majority has sent the history that dates the edits. */
  #undated: Record<'before' | 'read', ConfigState> | undefined;
  #peek: () => ConfigEntries | undefined = () => undefined;
  #hasCaughtUp = false;
  #warnedOf = '';
  /** The hybrid time of `read`. Undefined if this node does not share its users. */
  #readAt: number | undefined;
  #onUpdate: () => void = () => undefined;
  readonly #synced = new Set<NodeId>();
  #onSynced: () => void = () => undefined;
  #isStopped = false;
  #lastSurvey: Promise<unknown> = Promise.resolve();
  /** The survey that starts when the one in flight has ended. */
  #nextSurvey: Promise<ConfigState[]> | undefined;

  /** `stored` and `history` are loaded from this node's store. */
  constructor(deps: LocalConfigDependencies, stored: ConfigState, history: ConfigState) {
    this.history = new ReplicatedConfig(USER_HISTORY, deps, history);
    this.#deps = deps;
    this.#state = stored;
    this.#row = new DurableRow(
      deps.store,
      configRow('configured users'),
      () => this.#state,
      () => undefined,
    );
  }

  /**
   * Applies the configuration read at startup. An entry that `isSame` as at the last startup keeps its date. `peek`
   * returns what a restart would read now, if that is known.
   */
  read(texts: ConfigEntries, isSame?: (a: Buffer, b: Buffer) => boolean, peek = this.#peek): void {
    const { hybridClock, membership, replicated, self } = this.#deps;
    this.#readAt = hybridClock.next();
    this.#peek = peek;
    const before = this.#state;
    const read = reread(before, texts, this.#readAt, self, isSame);
    if (read !== before) {
      this.#undated = { before, read };
      this.#save(backdate(before, read, this.history.state));
    }
    replicated.onUpdate(() => {
      this.#onUpdate();
      void this.#record();
    });
    let memberIds = '';
    membership.onChange(() => {
      const ids = membership
        .members()
        .map(({ id }) => id)
        .join();
      if (ids !== memberIds) void this.#reconcile();
      memberIds = ids;
    });
  }

  /** Replicates a command's changes as `ReplicatedConfig.change` does, and adds them to the history. */
  async change(changes: ConfigChanges, flushes = false): Promise<Failure | undefined> {
    const [failure] = await Promise.all([this.#deps.replicated.change(changes, flushes), this.#record()]);
    return failure;
  }

  /** Records that the configuration was saved or reloaded at runtime, and now has the entries in effect. */
  written(texts: ConfigEntries): void {
    this.#undated = undefined;
    this.#save(rewrite(this.#state, texts, this.#deps.replicated.state, this.#deps.self));
    void this.#record();
    void this.#reconcile();
  }

  /** Returns the entries in effect on this node. */
  effective(): ConfigEntries {
    return effectiveEntries(this.#state, this.#deps.replicated.state);
  }

  /** Whether the entry in effect is older than this process. */
  predatesStart(name: string): boolean {
    return effectiveStamp(this.#state, this.#deps.replicated.state, name) < (this.#readAt ?? 0);
  }

  /** Sets the listener that is called when other nodes may have changed the entries in effect. */
  onUpdate(listener: () => void): void {
    this.#onUpdate = listener;
  }

  /** Fetches the replicated entries. Call on each new link. Never rejects. */
  async syncFrom(peer: Peer): Promise<void> {
    await this.#pull(peer);
    if (!peer.reachable()) return;
    this.#synced.add(peer.id);
    this.#onSynced();
  }

  /**
   * Call once, before serving clients. Waits for all `peerCount` peers that are known to be up, because the first one
   * to answer may have an empty disk too.
   */
  async catchUp(peerCount: number): Promise<void> {
    const { log, timers } = this.#deps.world;
    const synced = new Promise<void>((resolve) => {
      this.#onSynced = () => {
        if (this.#synced.size >= peerCount) resolve();
      };
      this.#onSynced();
    });
    if ((await withTimeout(timers, FIRST_SYNC_TIMEOUT_MS, synced)) === 'timeout')
      log.warn({ expected: peerCount, answered: this.#synced.size }, 'not all peers have sent their users in time');
    this.#hasCaughtUp = true;
    this.#onSynced = () => void this.#reconcile().then(() => this.#warnIfOverridden());
    await withTimeout(timers, FIRST_SYNC_TIMEOUT_MS, this.#reconcile());
    this.#warnIfOverridden();
  }

  /** Answers `QUERY_KIND.configuredUsers`. The request is empty. */
  readonly answer: QueryResponder = (_from, _body, respond) =>
    respond(this.#readAt === undefined || this.#undated !== undefined ? Buffer.alloc(0) : encodePart(this.#state));

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#row.idle(), this.history.stop()]);
  }

  get #majority(): number {
    return Math.floor(this.#deps.membership.members().length / 2) + 1;
  }

  /** Brings the history up to date with the replicated users and this node's file. */
  async #record(): Promise<void> {
    const { replicated, self } = this.#deps;
    if (this.#isStopped) return;
    const file = this.#undated === undefined ? this.#peek() : undefined;
    const state = file === undefined ? this.#state : follow(this.#state, file, replicated.state, self);
    if (state !== this.#state) {
      this.#save(state);
      void this.#reconcile();
    }
    await this.history.adopt(newFacts(this.#state, replicated.state, this.history.state, self));
  }

  /** Dates this node's edits, and replicates what a majority has rolled out. */
  async #reconcile(): Promise<void> {
    if (this.#readAt === undefined || !this.#hasCaughtUp || this.#isStopped) return;
    const isInformed = this.#synced.size + 1 >= this.#majority;
    if (this.#undated !== undefined) {
      this.#save(backdate(this.#undated.before, this.#undated.read, this.history.state));
      if (isInformed) this.#undated = undefined;
      this.#onUpdate();
    }
    if (!isInformed) return;
    void this.#record();
    // Usually nothing would change even if all members agreed with this node.
    if (this.#rollOut([this.#state], 1).facts.versions.size === 0) return;
    const configs = await this.#sharedSurvey();
    if (configs.length < this.#majority || this.#isStopped) return;
    const { users, facts } = this.#rollOut(configs, this.#majority);
    await Promise.all([this.#deps.replicated.adopt(users), this.history.adopt(facts)]);
  }

  #rollOut(configs: readonly ConfigState[], majority: number): ReturnType<typeof rollOut> {
    const { hybridClock, replicated, self } = this.#deps;
    const survey = { configs, majority, shared: replicated.state, history: this.history.state };
    return rollOut(survey, { stamp: hybridClock.next(), node: self });
  }

  /** Each new link calls for a survey of all members, so the callers that arrive during one share the next. */
  #sharedSurvey(): Promise<ConfigState[]> {
    this.#nextSurvey ??= this.#lastSurvey.then(() => {
      this.#nextSurvey = undefined;
      return this.#survey();
    });
    this.#lastSurvey = this.#nextSurvey;
    return this.#nextSurvey;
  }

  /** Resolves to the configurations of the members that answer. A member counts only once its history has arrived. */
  async #survey(): Promise<ConfigState[]> {
    const { membership, peers, self } = this.#deps;
    const configs = membership.members().map(async ({ id }) => {
      if (id === self) return this.#state;
      const peer = peers.get(id);
      if (!peer?.reachable()) return undefined;
      const response = await queryPeer(peer, QUERY_KIND.configuredUsers, Buffer.alloc(0));
      if (typeof response === 'string') return undefined;
      await this.#pull(peer);
      return peer.reachable() ? decodePart(response) : undefined;
    });
    return (await Promise.all(configs)).filter((config) => config !== undefined);
  }

  #pull(peer: Peer): Promise<unknown> {
    return Promise.all([this.#deps.replicated.syncFrom(peer), this.history.syncFrom(peer)]);
  }

  #warnIfOverridden(): void {
    const { replicated, world } = this.#deps;
    if (this.#readAt === undefined) return;
    const users = overridden(this.#state, replicated.state, this.history.state).join(', ');
    if (users !== '' && users !== this.#warnedOf)
      world.log.warn(
        { users },
        "the cluster overrides this node's configuration of these users: update it, or apply it with ACL LOAD or ACL SETUSER",
      );
    this.#warnedOf = users;
  }

  #save(state: ConfigState): void {
    this.#state = state;
    void this.#row.save().then((error) => {
      if (error === undefined) return;
      this.#deps.world.log.error({ reason: error.message }, 'the configured users could not be stored');
    });
  }
}
