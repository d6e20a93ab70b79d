/** The definitions of search indexes, as lists of arguments that begin with the name (README.md). */

import { readFields } from '../bytes/byte-fields.js';
import { BYTES, encode, listOf } from '../bytes/codecs.js';
import type { Failure } from '../failure.js';
import { sleep } from '../ports/timers.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import type { Features } from '../wire/versions.js';
import type { ConfigState } from './config-state.js';
import { firstFlushedUpTo } from './databases/database-state.js';
import type { Databases } from './databases/databases.js';
import { DROPPED_INDEXES_MAX, INDEX_SYNC_ATTEMPTS, INDEX_SYNC_RETRY_MS } from './limits.js';
import { type ConfigKind, ReplicatedConfig, type ReplicatedConfigDependencies } from './replicated-config.js';

const INDEXES: ConfigKind = { name: 'indexes', queryKind: QUERY_KIND.indexes, deletionsMax: DROPPED_INDEXES_MAX };
const ARGUMENTS = listOf(BYTES);

export interface IndexDefinitionsDependencies extends ReplicatedConfigDependencies {
  readonly databases: Pick<Databases, 'current' | 'onChange'>;
  readonly features: Features;
}

export class IndexDefinitions {
  readonly config: ReplicatedConfig;
  readonly #deps: IndexDefinitionsDependencies;
  readonly #linkSyncs = new Set<Promise<unknown>>();
  #onChange: () => void = () => undefined;
  /** A peer that has asked may have definitions, so this node must ask on its new links too. */
  #wasAsked = false;
  #sync: Promise<unknown> = Promise.resolve();
  #nextSync: Promise<Failure | undefined> | undefined;
  #isStopped = false;

  /** `loaded` is the state read from this node's store. */
  constructor(deps: IndexDefinitionsDependencies, loaded: ConfigState) {
    const applyFlushes = (): void => {
      this.config.flushLocally(firstFlushedUpTo(deps.databases.current));
      this.#onChange();
    };
    this.#deps = deps;
    this.config = new ReplicatedConfig(INDEXES, deps, loaded);
    this.config.onUpdate(() => this.#onChange());
    deps.databases.onChange(applyFlushes);
    applyFlushes();
  }

  /** The live definitions by name, in a stored form that `argumentsOf` reads. */
  texts(): [string, Buffer][] {
    return [...this.config.state.versions].flatMap(([name, { text }]) => (text === undefined ? [] : [[name, text]]));
  }

  /** Sets the listener for every change of the definitions, and for every flush and swap. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** Creates, replaces or, without `args`, drops a definition. Resolves once all reachable nodes have that on disk. */
  async set(name: string, args: readonly Buffer[] | undefined): Promise<Failure | undefined> {
    if (!this.#deps.features.has('search'))
      return { code: 'Refused', reason: 'indexes cannot be created until all nodes are upgraded' };
    const stored = this.config.change(new Map([[name, args && encode(ARGUMENTS, args)]]));
    this.#onChange();
    return stored;
  }

  /** Whether a new link may be about to deliver changes that this node has missed. */
  get mayBeStale(): boolean {
    return this.#linkSyncs.size > 0;
  }

  /**
   * Fetches the changes that this node lacks from all reachable peers. Fails unless half of the nodes take part within
   * a short time. Concurrent callers share one round.
   */
  sync(): Promise<Failure | undefined> {
    this.#nextSync ??= this.#sync.then(() => {
      const round = this.#syncWithHalf();
      this.#nextSync = undefined;
      this.#sync = round;
      return round;
    });
    return this.#nextSync;
  }

  /** Call on each new link. It costs nothing in a cluster that has never had an index. */
  syncFrom(peer: Peer): void {
    if (this.config.state.versions.size === 0 && !this.#wasAsked) return;
    const syncing: Promise<unknown> = this.config.syncFrom(peer).then(() => this.#linkSyncs.delete(syncing));
    this.#linkSyncs.add(syncing);
  }

  /** Resolves when the new links have delivered what this node has missed. */
  async whenLinksSynced(): Promise<void> {
    await Promise.all(this.#linkSyncs);
  }

  /** Serves `QUERY_KIND.indexes`. */
  readonly answer: QueryResponder = (from, body, respond) => {
    this.#wasAsked = true;
    this.config.answer(from, body, respond);
  };

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.config.stop();
  }

  async #syncWithHalf(): Promise<Failure | undefined> {
    for (let attempt = 1; ; attempt++) {
      const answers = await Promise.all(Array.from(this.#deps.peers.values(), (peer) => this.config.syncFrom(peer)));
      const [answered, needed] = [answers.filter(Boolean).length + 1, Math.ceil((answers.length + 1) / 2)];
      if (answered >= needed) return undefined;
      if (attempt === INDEX_SYNC_ATTEMPTS || this.#isStopped)
        return { code: 'Unavailable', reason: `the list of indexes needs ${needed} nodes, and ${answered} answered` };
      await sleep(this.#deps.world.timers, INDEX_SYNC_RETRY_MS);
    }
  }
}

/** Returns undefined if the stored form is malformed. */
export function argumentsOf(text: Buffer): readonly Buffer[] | undefined {
  return readFields(text, ARGUMENTS.read);
}
