/** Keys that are evicted in a run: any node deletes any key that it holds, and soon forgets it with the others. */

import { isLiveRecord } from '../../cluster/storage/cache/record.js';
import type { Cluster } from './cluster.js';
import { isCounted } from './counting.js';
import type { Ledger } from './ledger.js';
import type { Prng } from './prng.js';
import type { Scheduler } from './scheduler.js';
import type { Trace } from './trace.js';

const PAUSE_US_MAX = 400_000;

export interface EvictionSurroundings {
  readonly scheduler: Scheduler;
  readonly cluster: Cluster;
  readonly ledger: Ledger;
  readonly trace: Trace;
  readonly keysNow: () => readonly string[];
  readonly nextId: () => number;
  readonly working: () => boolean;
}

export class Evictions {
  readonly #random: Prng;
  readonly #around: EvictionSurroundings;

  constructor(random: Prng, around: EvictionSurroundings) {
    this.#random = random;
    this.#around = around;
  }

  /** Begins, and goes on for as long as clients work. */
  start(): void {
    const { scheduler, working } = this.#around;
    scheduler.after(this.#random.below(PAUSE_US_MAX), undefined, () => {
      if (!working()) return;
      this.#strike();
      this.start();
    });
  }

  #strike(): void {
    const { cluster, keysNow, ledger, nextId, trace } = this.#around;
    const { host, node } = this.#random.pick(cluster.machines);
    const key = this.#random.pick(keysNow());
    if (node === undefined || isCounted(key)) return;
    const address = cluster.addressOf(key);
    const record = node.replica.peek(address);
    const { isPrimary } = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
    if (record == null || !isLiveRecord(record) || !isPrimary) return;
    trace.line(host, `evicts ${key}`);
    ledger.intend({ id: nextId(), key, kind: 'delete', context: 'all' });
    node.evictor.evict({ address, record, bytes: record.length });
  }
}
