/** `INFO healing`: pending and completed repairs, and the throttle on background work. */
import type { ThrottleStats } from '../../../cluster/background/adaptive-throttle.js';
import type { Counters } from '../../../cluster/counters.js';
import type { RebalanceStats } from '../../../cluster/repair/rebalance/rebalancer.js';
import type { Server } from '../server.js';
import type { InfoField, InfoSection } from './info-section.js';

/** Matches the names of repair counters. All other counters concern coordination. */
const REPAIR_COUNTER = /^(?:hints|orphans|read_repairs|exchange|reaped|transfer)/;

/** Returns the repair counters if `isRepair`, otherwise the rest. */
export function counterFields(counters: Counters, isRepair: boolean): InfoField[] {
  return Object.entries(counters).flatMap(([name, value]): InfoField[] =>
    typeof value === 'number' && REPAIR_COUNTER.test(name) === isRepair ? [[name, value]] : [],
  );
}

function healingFields({ node }: Server): InfoField[] {
  const reaping = node.reaper.stats();
  return [
    ['hints_pending', node.hints.count],
    ['hints_pending_bytes', node.hints.bytes],
    ['hints_loaded', node.hints.loaded ? 1 : 0],
    ['catching_up', node.isCatchingUp || node.rebalancer?.refill() !== undefined ? 1 : 0],
    ['slow', node.slowness.cause === undefined ? 0 : 1],
    ['slow_cause', node.slowness.cause ?? ''],
    ['tombstones_pending', reaping.tombstonesPending],
    ['expired_pending', reaping.expiredPending],
    ['partitions_unsettled', node.validator.pendingCount],
    ['partitions_unsettled_await', node.validator.awaited.join(',')],
    ['last_reaping_scan_ms', reaping.lastScanMs],
    ...transferFields(node.rebalancer?.stats()),
    ...counterFields(node.counters, true),
    ...backgroundFields(node.background()),
  ];
}

/** Rebalancing progress. A partition counts once per distinct replication factor. */
function transferFields(stats: RebalanceStats = { receiving: 0, retiring: 0, clearing: 0 }): InfoField[] {
  return [
    ['transfer_partitions_receiving', stats.receiving],
    ['transfer_partitions_retiring', stats.retiring],
    ['transfer_partitions_clearing', stats.clearing],
  ];
}

/** The background throttle's current rate and the client latencies it observes. */
function backgroundFields(stats: ThrottleStats): InfoField[] {
  return [
    ['background_rate', Math.round(stats.rate)],
    ['background_share', stats.share.toFixed(4)],
    ...[...stats.admitted].map(([work, keys]): InfoField => [`background_keys_${work}`, keys]),
    ['foreground_p99_target_usec', Math.round(stats.targetUs)],
    ['foreground_p99_usec_last_minute', stats.minuteP99Us ?? 0],
    ['foreground_p99_usec_last_seconds', stats.recentP99Us ?? 0],
    ['loop_delay_usec_last_seconds', stats.loopDelayUs ?? 0],
  ];
}

export const healingSection: InfoSection = { name: 'healing', isDefault: true, fields: healingFields };
