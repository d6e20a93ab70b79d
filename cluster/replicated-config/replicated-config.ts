/**
 * Named configuration entries replicated to all nodes, such as function libraries and ACL users. A change is
 * acknowledged once every reachable node has it on disk. Nodes also sync on each new link.
 */

import type { Failure } from '../failure.js';
import type { NodeId } from '../ring/ring.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import type { Peer } from '../wire/peer.js';
import { isLinked } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import {
  type ConfigRequest,
  type ConfigSummary,
  decodeConfigRequest,
  decodePart,
  encodeConfigRequest,
  encodePart,
  NOT_ON_DISK,
  ON_DISK,
} from './config-message.js';
import { configRow } from './config-row.js';
import { type ConfigState, configBytes, type EntryVersion, joinConfig, latestStamp, newerIn } from './config-state.js';
import { CONFIG_BYTES_MAX } from './limits.js';
import { type QueryResult, ReplicatedState, type ReplicationDependencies } from './replicated-state.js';

/** One category of replicated configuration. */
export interface ConfigKind {
  readonly name: 'libraries' | 'users' | 'past users' | 'following' | 'indexes' | 'strict keyspaces';
  /** The `QUERY_KIND` that replicates this category. */
  readonly queryKind: number;
  /** Log changes at debug level only. */
  readonly changesOften?: true;
  /** Replaces `DELETIONS_MAX`. */
  readonly deletionsMax?: number;
}

export const LIBRARIES: ConfigKind = { name: 'libraries', queryKind: QUERY_KIND.libraries };
export const USERS: ConfigKind = { name: 'users', queryKind: QUERY_KIND.users };
export const USER_HISTORY: ConfigKind = { name: 'past users', queryKind: QUERY_KIND.userHistory, changesOften: true };
/** The Redis server from which the cluster replicates, and the progress of that and of scheduled backups. */
export const FOLLOWING: ConfigKind = { name: 'following', queryKind: QUERY_KIND.following, changesOften: true };

/** The entry of `FOLLOWING` that names the server. */
export const SOURCE_ENTRY = 'source';
export const STRICT_RULES: ConfigKind = { name: 'strict keyspaces', queryKind: QUERY_KIND.strictRules };

export interface ReplicatedConfigDependencies extends ReplicationDependencies {
  readonly hybridClock: Pick<HybridClock, 'next' | 'observe'>;
  readonly self: NodeId;
}

/** New values by entry name. Undefined deletes the entry. */
export type ConfigChanges = ReadonlyMap<string, Buffer | undefined>;

export class ReplicatedConfig {
  readonly #kind: ConfigKind;
  readonly #deps: ReplicatedConfigDependencies;
  readonly #state: ReplicatedState<ConfigState>;
  #onUpdate: () => void = () => undefined;

  /** `loaded` is the state read from this node's store. */
  constructor(kind: ConfigKind, deps: ReplicatedConfigDependencies, loaded: ConfigState) {
    this.#kind = kind;
    this.#deps = deps;
    this.#state = new ReplicatedState(deps, loaded, {
      ...kind,
      row: configRow(kind.name),
      join: (local, received) => joinConfig(local, received, kind.deletionsMax),
      // The request carries this node's summary, so a peer that is behind pulls the changes.
      syncWith: (peer) => void this.syncFrom(peer),
      onMerged: (_before, part) => this.#onMerged(part),
    });
    deps.hybridClock.observe(latestStamp(loaded));
  }

  /** The current state. Every change replaces the object. */
  get state(): ConfigState {
    return this.#state.current;
  }

  /** Sets the listener for changes received from other nodes. */
  onUpdate(listener: () => void): void {
    this.#onUpdate = listener;
  }

  /**
   * Applies the changes atomically; with `flushes`, also deletes all other entries. Takes effect locally at once, and
   * resolves when all reachable nodes have it on disk. Other nodes catch up when they reconnect.
   */
  async change(changes: ConfigChanges, flushes = false): Promise<Failure | undefined> {
    const { hybridClock, self } = this.#deps;
    const flushedUpTo = flushes ? hybridClock.next() : 0;
    const versions = new Map<string, EntryVersion>();
    for (const [name, text] of changes) versions.set(name, { stamp: hybridClock.next(), node: self, text });
    const part = { flushedUpTo, versions };
    const changed = joinConfig(this.state, part, this.#kind.deletionsMax);
    const adds = [...changes.values()].some((text) => text !== undefined);
    if (adds && configBytes(changed) > CONFIG_BYTES_MAX) {
      return {
        code: 'Refused',
        reason: `the total size of all ${this.#kind.name} must not exceed ${CONFIG_BYTES_MAX} bytes`,
      };
    }
    this.#state.current = changed;
    return this.#broadcast(part);
  }

  /** Merges entries that already have their dates, and passes them on as `change` does. */
  async adopt(part: ConfigState): Promise<Failure | undefined> {
    return this.#state.merge(part, this.#deps.self) ? this.#broadcast(part) : undefined;
  }

  /** Deletes the entries up to `stamp` on this node only, for a flush of which every node learns by itself. */
  flushLocally(stamp: number): void {
    const before = this.state;
    this.#state.current = joinConfig(before, { flushedUpTo: stamp, versions: new Map() }, this.#kind.deletionsMax);
    if (before.versions.size > 0) void this.#state.save();
  }

  #broadcast(part: ConfigState): Promise<Failure | undefined> {
    return this.#state.broadcast((peer) => this.#query(peer, { kind: 'news', part }, (body) => body[0] === ON_DISK));
  }

  /** Pulls the changes that this node lacks from a peer. Call on each new link. Resolves to whether it has answered. */
  async syncFrom(peer: Peer): Promise<boolean> {
    for (;;) {
      const answer = await this.#query(peer, { kind: 'list others', summary: this.state }, decodePart);
      if (typeof answer === 'string') return false;
      // Repeat until nothing is new, because the changes may not fit in one response.
      if (answer === undefined || !this.#state.merge(answer, peer.id)) return true;
      void this.#state.save();
    }
  }

  /** Pulls changes from all reachable peers. Never rejects. */
  async syncFromAll(): Promise<void> {
    await Promise.all([...this.#deps.peers.values()].map((peer) => this.syncFrom(peer)));
  }

  /** Serves this category's query. */
  readonly answer: QueryResponder = (from, body, answer) => {
    const request = decodeConfigRequest(body);
    if (request?.kind === 'list others') {
      answer(encodePart(this.deltaFor(request.summary)));
      if (this.#isBehind(request.summary)) this.#syncFromNode(from);
    } else if (request?.kind === 'news') {
      this.#state.merge(request.part, from);
      void this.#state.save().then((error) => answer(Buffer.of(error === undefined ? ON_DISK : NOT_ON_DISK)));
    } else {
      answer(Buffer.alloc(0));
    }
  };

  stop(): Promise<void> {
    return this.#state.stop();
  }

  #query<Reply>(peer: Peer, request: ConfigRequest, read: (body: Buffer) => Reply): Promise<QueryResult<Reply>> {
    if (!isLinked(peer) || this.#state.isStopped) return Promise.resolve('unreachable');
    return this.#state.query(peer, () => encodeConfigRequest(request), read);
  }

  /** Returns the entries that a peer with this summary lacks, up to the response size limit. */
  deltaFor({ versions }: ConfigSummary): ConfigState {
    let bytes = 0;
    const lacking = newerIn(this.state.versions, versions).filter(([name, { text }]) => {
      const isFirst = bytes === 0;
      bytes += name.length + (text?.length ?? 0);
      return isFirst || bytes <= CONFIG_BYTES_MAX;
    });
    return { flushedUpTo: this.state.flushedUpTo, versions: new Map(lacking) };
  }

  #isBehind({ flushedUpTo, versions }: ConfigSummary): boolean {
    const own = this.state;
    if (flushedUpTo > own.flushedUpTo) return true;
    return newerIn(versions, own.versions).some(([, { stamp }]) => stamp > own.flushedUpTo);
  }

  #syncFromNode(id: NodeId): void {
    const peer = this.#deps.peers.get(id);
    if (peer !== undefined) void this.syncFrom(peer);
  }

  #onMerged(part: ConfigState): void {
    this.#deps.hybridClock.observe(latestStamp(part));
    const { name, changesOften } = this.#kind;
    this.#deps.world.log[changesOften ? 'debug' : 'info'](
      { [name]: part.versions.size },
      `${name} were changed through another node`,
    );
    this.#onUpdate();
  }
}
