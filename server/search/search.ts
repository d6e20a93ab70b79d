/** Assembles the parts of search on one node. */

import { Semaphore } from '../../cluster/background/semaphore.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { Log } from '../../cluster/ports/log.js';
import type { Random } from '../../cluster/ports/random.js';
import type { Timers } from '../../cluster/ports/timers.js';
import { searchBytesMax, searchHeapBytesMax } from '../config/search-bytes.js';
import type { Settings } from '../config/settings.js';
import { Coordinator } from './coordination/coordinator.js';
import { parseDefinition } from './definition/parse-definition.js';
import { LocalIndexes } from './feed/local-indexes.js';
import { WorkScheduler } from './feed/work-scheduler.js';
import { PARSED_QUERY_BYTES_MAX } from './limits.js';
import { IndexRegistry } from './registry/index-registry.js';

interface SearchParts {
  readonly node: ClusterNode;
  readonly log: Log;
  readonly timers: Timers;
  readonly random: Random;
  readonly settings: Settings;
}

export class Search {
  readonly registry: IndexRegistry;
  readonly indexes: LocalIndexes;
  readonly coordinator: Coordinator;
  readonly scheduler: WorkScheduler;
  /** Counts the bytes of the queries that this node keeps parsed for its clients. */
  readonly parsedQueries = new Semaphore(PARSED_QUERY_BYTES_MAX);

  constructor({ node, log, timers, random, settings }: SearchParts) {
    this.registry = new IndexRegistry(node, parseDefinition, log);
    this.scheduler = new WorkScheduler(node.clock, timers);
    this.indexes = new LocalIndexes({
      node,
      log,
      timers,
      random,
      registry: this.registry,
      scheduler: this.scheduler,
      bytesMax: () => searchBytesMax(settings.config.searchMaxmemory),
      heapBytesMax: searchHeapBytesMax(),
    });
    this.coordinator = new Coordinator({
      node,
      timers,
      random,
      registry: this.registry,
      indexes: this.indexes,
      scheduler: this.scheduler,
      timeoutMs: () => settings.config.searchTimeoutMs,
    });
    settings.onChange(() => this.indexes.limitChanged());
  }

  close(): void {
    this.coordinator.close();
    this.indexes.close();
    this.scheduler.close();
  }
}
