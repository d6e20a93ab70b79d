/** HOT PATH. The indexes of this node. Follows the registry, and passes each changed key to the indexes that cover it. */

import { Semaphore } from '../../../cluster/background/semaphore.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { type Address, elementsOf, ownerKey } from '../../../cluster/ring/address.js';
import type { ChangeListener } from '../../../cluster/storage/cache/record-observer.js';
import { SCANS_MAX } from '../limits.js';
import type { IndexRegistry } from '../registry/index-registry.js';
import { ArrivalLog } from './arrival-log.js';
import { IndexMemory, type MemoryLimits } from './index-memory.js';
import type { FeedDependencies } from './indexer.js';
import { LocalIndex } from './local-index.js';
import { PrefixTable } from './prefix-table.js';

interface Dependencies extends Omit<FeedDependencies, 'node' | 'arrivals' | 'scans'>, MemoryLimits {
  readonly node: FeedDependencies['node'] & Pick<ClusterNode, 'derived'>;
  readonly registry: Pick<IndexRegistry, 'list' | 'onChange'>;
}

/** The totals of this node. */
export interface FeedStatistics {
  readonly documents: number;
  /** Documents that could not be indexed. */
  readonly failures: number;
  readonly bytes: number;
  readonly bytesMax: number;
  /** Changed keys that are not indexed yet. */
  readonly backlog: number;
  /** Indexes that are being built, and the shards that they lack. */
  readonly building: number;
  readonly shardsBuilding: number;
  /** The names of the indexes that do not fit into memory. */
  readonly overLimit: readonly string[];
}

export class LocalIndexes {
  readonly arrivals = new ArrivalLog();
  readonly #shared: FeedDependencies;
  readonly #memory: IndexMemory;
  #all: readonly LocalIndex[] = [];
  #byId = new Map<string, LocalIndex>();
  #isClosed = false;

  constructor(private readonly deps: Dependencies) {
    const { node, registry } = deps;
    this.#shared = { ...deps, arrivals: this.arrivals, scans: new Semaphore(SCANS_MAX) };
    this.#memory = new IndexMemory(deps, () => this.#all);
    registry.onChange(() => this.#follow());
    this.#follow();
    const idsAtStart = [...this.#byId.keys()];
    node.derived.awaits = (partition) => this.#all.some((index) => index.awaits(partition));
    node.derived.isRebuilding = () => idsAtStart.some((id) => this.get(id)?.awaitsFirstBuild === true);
  }

  get(id: string): LocalIndex | undefined {
    return this.#byId.get(id);
  }

  all(): readonly LocalIndex[] {
    return this.#all;
  }

  /** Call when `bytesMax` may have changed. */
  limitChanged(): void {
    this.#memory.limitChanged();
  }

  statistics(): FeedStatistics {
    const sumOf = (count: (index: LocalIndex) => number): number =>
      this.#all.reduce((sum, index) => sum + count(index), 0);
    return {
      documents: sumOf(({ versions }) => versions.documents),
      failures: sumOf(({ versions }) => versions.failures),
      bytes: this.#memory.bytes,
      bytesMax: this.deps.bytesMax(),
      backlog: sumOf(({ feed }) => feed.backlog),
      building: sumOf(({ isBuilding }) => Number(isBuilding)),
      shardsBuilding: sumOf(({ isBuilding, feed, registered }) =>
        isBuilding ? feed.partitionsLeft * registered.shards.classes.length : 0,
      ),
      overLimit: this.#all.flatMap(({ error, registered }) => (error === undefined ? [] : registered.definition.name)),
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#follow();
    this.#memory.close();
  }

  /** A flush or a swap changes the ids, so those need no handling of their own. */
  #follow(): void {
    const before = this.#byId;
    const listed = this.#isClosed ? [] : this.deps.registry.list();
    this.#all = listed.map((each) => before.get(each.id) ?? new LocalIndex(this.#shared, each, this.#memory));
    this.#byId = new Map(this.#all.map((index) => [index.registered.id, index]));
    this.deps.node.replica.onRowChanged(this.#all.length === 0 ? undefined : listenerFor(this.#all));
    for (const [id, index] of before) if (!this.#byId.has(id)) index.close();
    for (const [id, index] of this.#byId) if (!before.has(id)) index.start();
  }
}

/** All indexes have the same database. */
function listenerFor(indexes: readonly LocalIndex[]): ChangeListener {
  const { db } = indexes[0].registered;
  const table = new PrefixTable(indexes, ({ registered }) => registered.definition.prefixes);
  return (row, record) => {
    if (row.db !== db && row.db !== elementsOf(db)) return;
    const { address } = row;
    table.forEach(ownerKey(address), mark, address, record);
  };
}

function mark(index: LocalIndex, address: Address, record: Buffer | undefined): void {
  index.mark(address, record);
}
