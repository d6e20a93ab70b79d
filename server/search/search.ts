/** Assembles the parts of search on one node. */

import type { ClusterNode } from '../../cluster/node.js';
import type { Log } from '../../cluster/ports/log.js';
import { parseDefinition } from './definition/parse-definition.js';
import { IndexRegistry } from './registry/index-registry.js';

interface SearchParts {
  readonly node: ClusterNode;
  readonly log: Log;
}

export class Search {
  readonly registry: IndexRegistry;

  constructor({ node, log }: SearchParts) {
    this.registry = new IndexRegistry(node, parseDefinition, log);
  }
}
