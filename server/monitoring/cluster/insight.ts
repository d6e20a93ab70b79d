import type { Timers } from '../../../cluster/ports/timers.js';
import type { SlowLog } from '../node/slow-log.js';
import type { AllNodes } from './all-nodes.js';
import { BigKeys } from './big-keys.js';
import { History } from './history.js';
import { HottestKeys } from './hottest-keys.js';
import type { HistoryParts } from './own-history.js';
import { SlowRequests } from './slow-requests.js';

/** The reports about the whole cluster. Each part answers the other nodes, and asks them for its own clients. */
export class Insight {
  readonly history: History;
  readonly hotKeys: HottestKeys;
  readonly bigKeys: BigKeys;
  readonly slowRequests: SlowRequests;

  constructor(parts: HistoryParts & { readonly timers: Timers }, slowLog: SlowLog, allNodes: AllNodes) {
    this.history = new History(parts, allNodes);
    this.hotKeys = new HottestKeys(parts.node, parts.timers, allNodes);
    this.bigKeys = new BigKeys(parts.node, parts.timers, allNodes);
    this.slowRequests = new SlowRequests(slowLog, allNodes);
  }

  close(): void {
    this.hotKeys.sampler.stop();
    this.bigKeys.close();
  }
}
