import type { Timers } from '../../../cluster/ports/timers.js';
import type { SlowLog } from '../node/slow-log.js';
import { BigKeys } from './big-keys.js';
import { History } from './history.js';
import { HottestKeys } from './hottest-keys.js';
import type { HistoryParts } from './local-history.js';
import type { ScatterGather } from './scatter-gather.js';
import { SlowRequests } from './slow-requests.js';

/**
 * The cluster-wide reports. Each component serves queries from other nodes, and queries them on behalf of local
 * clients.
 */
export class ClusterReports {
  readonly history: History;
  readonly hotKeys: HottestKeys;
  readonly bigKeys: BigKeys;
  readonly slowRequests: SlowRequests;

  constructor(parts: HistoryParts & { readonly timers: Timers }, slowLog: SlowLog, scatterGather: ScatterGather) {
    this.history = new History(parts, scatterGather);
    this.hotKeys = new HottestKeys(parts.node, parts.timers, scatterGather);
    this.bigKeys = new BigKeys(parts.node, parts.timers, scatterGather);
    this.slowRequests = new SlowRequests(slowLog, scatterGather);
  }

  close(): void {
    this.hotKeys.sampler.stop();
    this.bigKeys.close();
  }
}
