/**
 * Entries from this node's configuration file, which compete with the replicated ones: the newer wins. A local entry is
 * dated by the startup at which it changed, so a plain restart undoes nothing but an edited file takes effect.
 */
import type { Log } from '../ports/log.js';
import type { Store } from '../ports/store.js';
import type { NodeId } from '../ring/ring.js';
import { DurableRow } from '../storage/disk/durable-row.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import { configRow } from './config-row.js';
import type { ConfigState, EntryVersion } from './config-state.js';

export type ConfigEntries = ReadonlyMap<string, Buffer>;

export interface LocalConfigDependencies {
  readonly store: Store;
  readonly hybridClock: Pick<HybridClock, 'next'>;
  readonly self: NodeId;
  readonly log: Log;
}

export class LocalConfig {
  readonly #deps: LocalConfigDependencies;
  readonly #row: DurableRow<ConfigState>;
  #state: ConfigState;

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
    const state = reread(this.#state, texts, hybridClock.next(), self, isSame);
    if (state !== this.#state) this.#save(state);
  }

  /** Applies a configuration that was saved or reloaded at runtime. It overrides all earlier changes. */
  written(texts: ConfigEntries): void {
    const { hybridClock, self: node } = this.#deps;
    const stamp = hybridClock.next();
    const versions = new Map([...texts].map(([name, text]) => [name, { stamp, node, text }]));
    this.#save({ flushedUpTo: 0, versions });
  }

  /** Returns the entries in effect on this node. */
  effective(shared: ConfigState): ConfigEntries {
    return effectiveEntries(this.#state, shared);
  }

  stop(): Promise<void> {
    return this.#row.idle();
  }

  #save(state: ConfigState): void {
    this.#state = state;
    void this.#row.save().then((error) => {
      if (error === undefined) return;
      this.#deps.log.error({ reason: error.message }, 'the configured users could not be stored');
    });
  }
}

/**
 * Stamps the entries that differ from `stored` with `nowStamp`, or returns `stored` itself if none do. The first
 * configuration in a data directory gets stamp 0, so any replicated change overrides it.
 */
export function reread(
  stored: ConfigState,
  texts: ConfigEntries,
  nowStamp: number,
  node: NodeId,
  isSame?: (a: Buffer, b: Buffer) => boolean,
): ConfigState {
  const before = stored.versions;
  const versions = new Map<string, EntryVersion>();
  let isNew = before.size === 0;
  for (const name of new Set([...before.keys(), ...texts.keys()])) {
    const [old, text] = [before.get(name), texts.get(name)];
    const isEqual = old?.text === undefined || text === undefined ? old?.text === text : old.text.equals(text);
    const isUnchanged = isEqual || (old?.text !== undefined && text !== undefined && isSame?.(old.text, text) === true);
    isNew ||= !isEqual;
    const stamp = before.size === 0 ? 0 : isUnchanged ? (old?.stamp ?? 0) : nowStamp;
    versions.set(name, { stamp, node, text });
  }
  return isNew ? { flushedUpTo: 0, versions } : stored;
}

/** Returns the newer version of each entry, omitting deleted ones. */
export function effectiveEntries(configured: ConfigState, shared: ConfigState): ConfigEntries {
  const texts = new Map<string, Buffer>();
  for (const name of new Set([...configured.versions.keys(), ...shared.versions.keys()])) {
    const own = configured.versions.get(name);
    const replicated = shared.versions.get(name);
    const replicatedAt = replicated?.stamp ?? shared.flushedUpTo;
    const isOwn = own !== undefined && (replicatedAt === 0 || own.stamp > replicatedAt);
    const text = isOwn ? own.text : replicated?.text;
    if (text !== undefined) texts.set(name, text);
  }
  return texts;
}
