/**
 * Injects evictions: a random primary evicts a random key that it holds, and the replicas reap the tombstone soon
 * after.
 */

import { isLiveRecord } from '../../../cluster/storage/cache/record.js';
import type { Cluster } from '../world/cluster.js';
import type { Prng } from '../world/prng.js';
import type { Scheduler } from '../world/scheduler.js';
import type { Trace } from '../world/trace.js';
import { isCounterKey } from './counter-checker.js';
import type { Ledger } from './ledger.js';

const PAUSE_US_MAX = 400_000;

export interface EvictionDeps {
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
  readonly #deps: EvictionDeps;

  constructor(random: Prng, deps: EvictionDeps) {
    this.#random = random;
    this.#deps = deps;
  }

  /** Evicts at random intervals for as long as the clients run. */
  start(): void {
    const { scheduler, working } = this.#deps;
    scheduler.after(this.#random.below(PAUSE_US_MAX), undefined, () => {
      if (!working()) return;
      this.#evictOne();
      this.start();
    });
  }

  #evictOne(): void {
    const { cluster, keysNow, ledger, nextId, trace } = this.#deps;
    const { host, node } = this.#random.pick(cluster.machines);
    const key = this.#random.pick(keysNow());
    if (node === undefined || isCounterKey(key)) return;
    const address = cluster.addressOf(key);
    const record = node.replica.peek(address);
    const { isPrimary } = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
    if (record == null || !isLiveRecord(record) || !isPrimary) return;
    trace.line(host, `evicts ${key}`);
    ledger.intend({ id: nextId(), key, kind: 'delete', context: 'all' });
    node.evictor.evict({ address, record, bytes: record.length });
  }
}
