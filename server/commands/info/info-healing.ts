/** The section `healing`: what waits for repair, what was repaired, and how fast background work may run. */
import type { GovernorFigures } from '../../../cluster/background/foreground-governor.js';
import type { Counters } from '../../../cluster/counters.js';
import type { TransferFigures } from '../../../cluster/repair/rebalance/transfer.js';
import type { Server } from '../server.js';
import type { InfoField, InfoSection } from './info-section.js';

/** Counters with these names are about healing. All others are about coordination. */
const HEALING = /^(?:hints|orphans|read_repairs|exchange|reaped|transfer)/;

/** The counters about healing, or all others. */
export function counterFields(counters: Counters, isHealing: boolean): InfoField[] {
  return Object.entries(counters).flatMap(([name, value]): InfoField[] =>
    typeof value === 'number' && HEALING.test(name) === isHealing ? [[name, value]] : [],
  );
}

function healingFields({ node }: Server): InfoField[] {
  const reaping = node.reaper.stats();
  return [
    ['hints_pending', node.hints.count],
    ['hints_pending_bytes', node.hints.bytes],
    ['hints_loaded', node.hints.loaded ? 1 : 0],
    ['catching_up', node.isCatchingUp ? 1 : 0],
    ['tombstones_pending', reaping.tombstonesPending],
    ['expired_pending', reaping.expiredPending],
    ['partitions_unsettled', node.settling.unsettled],
    ['partitions_unsettled_await', node.settling.awaited.join(',')],
    ['last_reaping_scan_ms', reaping.lastScanMs],
    ...transferFields(node.transfer?.figures()),
    ...counterFields(node.counters, true),
    ...backgroundFields(node.background()),
  ];
}

/** Moving partitions. Each counts once for each N that keyspaces have. */
function transferFields(figures: TransferFigures = { receiving: 0, retiring: 0, clearing: 0 }): InfoField[] {
  return [
    ['transfer_partitions_receiving', figures.receiving],
    ['transfer_partitions_retiring', figures.retiring],
    ['transfer_partitions_clearing', figures.clearing],
  ];
}

/** What the governor allows background work, and what it knows of the clients' latencies. */
function backgroundFields(figures: GovernorFigures): InfoField[] {
  return [
    ['background_rate', Math.round(figures.rate)],
    ['background_share', figures.share.toFixed(4)],
    ...[...figures.admitted].map(([work, keys]): InfoField => [`background_keys_${work}`, keys]),
    ['foreground_p99_target_usec', Math.round(figures.targetUs)],
    ['foreground_p99_usec_last_minute', figures.minuteP99Us ?? 0],
    ['foreground_p99_usec_last_seconds', figures.recentP99Us ?? 0],
    ['loop_delay_usec_last_seconds', figures.loopDelayUs ?? 0],
  ];
}

export const healingSection: InfoSection = { name: 'healing', isDefault: true, fields: healingFields };
