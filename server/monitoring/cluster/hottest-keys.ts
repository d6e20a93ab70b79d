/** Reports the most frequently accessed keys across all nodes. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import {
  descendingBy,
  type KeyQuery,
  keyBytes,
  logicalDbOf,
  mergeByKey,
  truncateToFit,
  visibilityFilter,
} from './key-query.js';
import { KeySampler } from './key-sampler.js';
import type { HotKey, HotKeysReport } from './report-fields.js';
import type { ScatterGather } from './scatter-gather.js';

const QUERY_NAME = 'hot keys';
/** A key can be in the cluster's top list without being in any node's, so each node reports extra keys. */
const EXTRA_KEYS = 50;
const HOTTEST_FIRST = descendingBy<HotKey>(({ perSecond }) => perSecond);

type NodeResponse = Omit<HotKeysReport, 'silent'>;

export class HottestKeys {
  readonly sampler: KeySampler;

  constructor(
    private readonly node: ClusterNode,
    timers: Timers,
    private readonly scatterGather: ScatterGather,
  ) {
    this.sampler = new KeySampler(node.clock, timers, Math.random);
    scatterGather.handle(QUERY_NAME, (query: KeyQuery) => this.#localHotKeys(query));
  }

  async report(query: KeyQuery): Promise<HotKeysReport> {
    const { responses, silent } = await this.scatterGather.query<NodeResponse>(QUERY_NAME, query);
    const reported = [...responses.values()];
    const sums = mergeByKey(
      reported.flatMap(({ keys }) => keys),
      (a, b) => ({
        ...a,
        perSecond: a.perSecond + b.perSecond,
        writesPerSecond: a.writesPerSecond + b.writesPerSecond,
      }),
    );
    const keys = sums
      .sort(HOTTEST_FIRST)
      .slice(0, query.count)
      .map((key) => ({ ...key, perSecond: rounded(key.perSecond), writesPerSecond: rounded(key.writesPerSecond) }));
    return { seconds: rounded(Math.max(...reported.map(({ seconds }) => seconds))), keys, silent };
  }

  #localHotKeys(query: KeyQuery): NodeResponse {
    const { seconds, keys } = this.sampler.query();
    const isVisible = visibilityFilter(query);
    const hottest = keys
      .filter(({ key }) => isVisible(key))
      .slice(0, query.count + EXTRA_KEYS)
      .map((key) => ({ ...key, db: logicalDbOf(this.node.databases, key.db) }));
    return { seconds, keys: truncateToFit(hottest, keyBytes) };
  }
}

function rounded(number: number): number {
  return Number(number.toFixed(2));
}
