/**
 * The users in this node's configuration, which compete with the replicated ones: the newer wins. An edit applies on this
 * node, and is replicated once a majority of the members has made it (README.md).
 */
import { withTimeout } from '../background/deadline.js';
import type { Membership } from '../membership/membership.js';
import type { NodeId } from '../ring/ring.js';
import { DurableRow } from '../storage/disk/durable-row.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import {
  agreedEdits,
  backdate,
  type ConfigEntries,
  effectiveEntries,
  effectiveStamp,
  localEdits,
  reread,
  rewrite,
} from './config-edits.js';
import { decodePart, encodePart } from './config-message.js';
import { configRow } from './config-row.js';
import type { ConfigState } from './config-state.js';
import { FIRST_SYNC_TIMEOUT_MS } from './limits.js';
import type { ReplicatedConfig, ReplicatedConfigDependencies } from './replicated-config.js';

export interface LocalConfigDependencies extends ReplicatedConfigDependencies {
  readonly membership: Pick<Membership, 'members'>;
  readonly replicated: ReplicatedConfig;
}

export class LocalConfig {
  readonly #deps: LocalConfigDependencies;
  readonly #row: DurableRow<ConfigState>;
  #state: ConfigState;
  /** The state before `read`, until the edits have been dated. */
  #beforeEdits: ConfigState | undefined;
  /** The hybrid time of `read`. Undefined if this node does not share its users. */
  #readAt: number | undefined;
  #onUpdate: () => void = () => undefined;
  readonly #synced = new Set<NodeId>();
  #onSynced: () => void = () => undefined;
  #isStopped = false;

  /** `stored` is the state loaded from this node's store. */
  constructor(deps: LocalConfigDependencies, stored: ConfigState) {
    this.#deps = deps;
    this.#state = stored;
    this.#row = new DurableRow(
      deps.store,
      configRow('configured users'),
      () => this.#state,
      () => undefined,
    );
  }

  /** Applies the configuration read at startup. An entry that `isSame` as at the last startup keeps its date. */
  read(texts: ConfigEntries, isSame?: (a: Buffer, b: Buffer) => boolean): void {
    const { hybridClock, self } = this.#deps;
    this.#readAt = hybridClock.next();
    const state = reread(this.#state, texts, this.#readAt, self, isSame);
    if (state === this.#state) return;
    if (this.#deps.membership.members().some(({ id }) => id !== self)) this.#beforeEdits = this.#state;
    this.#save(state);
  }

  /** Records that the configuration was saved or reloaded at runtime, and now has the entries in effect. */
  written(texts: ConfigEntries): void {
    this.#beforeEdits = undefined;
    this.#save(rewrite(this.#state, texts, this.#deps.replicated.state, this.#deps.self));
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
    this.#deps.replicated.onUpdate(listener);
  }

  /** Fetches the replicated entries. Call on each new link. Never rejects. */
  async syncFrom(peer: Peer): Promise<void> {
    await this.#deps.replicated.syncFrom(peer);
    if (!peer.reachable()) return;
    this.#synced.add(peer.id);
    this.#onSynced();
  }

  /**
   * Call once, before serving clients. Waits for all `peerCount` peers that are known to be up, because the first one to
   * answer may have an empty disk too.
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
    this.#onSynced = () => void this.#reconcile();
    await withTimeout(timers, FIRST_SYNC_TIMEOUT_MS, this.#reconcile());
  }

  /** Answers `QUERY_KIND.configuredUsers`. The request is empty. */
  readonly answer: QueryResponder = (_from, _body, respond) =>
    respond(this.#readAt === undefined ? Buffer.alloc(0) : encodePart(this.#beforeEdits ?? this.#state));

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#row.idle();
  }

  get #majority(): number {
    return Math.floor(this.#deps.membership.members().length / 2) + 1;
  }

  /** Each step has its own survey, so that of several nodes that start together, the last sees the edits of all. */
  async #reconcile(): Promise<void> {
    const { replicated, self } = this.#deps;
    if (this.#readAt === undefined) return;
    const witnesses = this.#beforeEdits && (await this.#survey());
    if (witnesses !== undefined && this.#beforeEdits !== undefined) {
      this.#save(backdate(this.#beforeEdits, this.#state, witnesses, self));
      this.#beforeEdits = undefined;
      this.#onUpdate();
    }
    if (this.#beforeEdits !== undefined || localEdits(this.#state, replicated.state).length === 0) return;
    const others = await this.#survey();
    if (others !== undefined)
      await replicated.adopt(agreedEdits(this.#state, others, replicated.state, this.#majority));
  }

  /** Resolves to the configurations of other members, or to undefined unless they form a majority with this node. */
  async #survey(): Promise<ConfigState[] | undefined> {
    const { membership, peers } = this.#deps;
    const needed = Math.max(1, this.#majority - 1);
    const reachable = membership
      .members()
      .flatMap(({ id }) => peers.get(id) ?? [])
      .filter((peer) => peer.reachable());
    if (reachable.length < needed) return undefined;
    const responses = await Promise.all(
      reachable.map((peer) => queryPeer(peer, QUERY_KIND.configuredUsers, Buffer.alloc(0))),
    );
    const states = responses.flatMap((response) => (typeof response === 'string' ? [] : (decodePart(response) ?? [])));
    return states.length < needed || this.#isStopped ? undefined : states;
  }

  #save(state: ConfigState): void {
    this.#state = state;
    void this.#row.save().then((error) => {
      if (error === undefined) return;
      this.#deps.world.log.error({ reason: error.message }, 'the configured users could not be stored');
    });
  }
}
