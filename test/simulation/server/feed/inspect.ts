/** Reaches into the search indexes of simulated nodes. */
import assert from 'node:assert/strict';
import type { Hit } from '../../../../server/search/evaluation/hits.js';
import { NO_STATISTICS } from '../../../../server/search/evaluation/statistics.js';
import type { LocalIndex } from '../../../../server/search/feed/local-index.js';
import type { LocalIndexes } from '../../../../server/search/feed/local-indexes.js';
import { verifyIndexes } from '../../../../server/search/feed/verify.js';
import { parseRequest } from '../../../../server/search/query/parse-request.js';
import { finish } from '../../../../server/search/work.js';
import type { Machine } from '../../world/machine.js';
import type { Stage } from '../stage.js';

const HITS_MAX = 100_000;
const SHARDS_MAX = 1024;

export function indexesOn({ cluster }: Stage, machine: Machine): LocalIndexes {
  const indexes = cluster.serverOn(machine)?.server.search.indexes;
  assert(indexes !== undefined, `${machine.host} is not running`);
  return indexes;
}

export function indexOn(stage: Stage, machine: Machine, name: string): LocalIndex {
  const index = indexesOn(stage, machine)
    .all()
    .find(({ registered }) => registered.definition.name === name);
  assert(index !== undefined, `${machine.host} has no index ${name}`);
  return index;
}

/** What the node's own index finds, in the order of the keys. The query must not have text. */
export function localHits({ index, registered }: LocalIndex, ...words: string[]): Hit[] {
  const request = parseRequest(
    registered.definition,
    words.map((word) => Buffer.from(word)),
  );
  const scope = { shards: new Uint8Array(SHARDS_MAX).fill(1), excluded: new Set<string>() };
  const { best } = finish(index.search(request, scope, NO_STATISTICS, HITS_MAX));
  return best.toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

/** Compares the node's indexes with its rows. It schedules no event. */
export function indexErrors({ cluster }: Stage, machine: Machine): string[] {
  const server = cluster.serverOn(machine)?.server;
  if (server === undefined) return [];
  const rows = Array.from(machine.disk?.rows ?? [], ([name, value]) => ({ key: Buffer.from(name, 'latin1'), value }));
  return verifyIndexes(server.node, server.search.indexes, rows).map((error) => `${machine.host}: ${error}`);
}
