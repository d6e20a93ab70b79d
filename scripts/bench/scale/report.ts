/** The figures and tables of the scale benchmark. */

import { textTable } from '../../harness/text-table.js';
import { median } from '../throughput/median.js';

/** Smaller clusters keep fewer than three copies, so their cost is not comparable. */
export const REPLICATED_SIZE_MIN = 3;
const US_PER_SECOND = 1_000_000;
const MISSING = '-';

export const LEGEND = `A cell shows the capacity in requests per second, and in parentheses the CPU µs of all nodes per request.
capacity: the number of nodes divided by that CPU time, which is the rate if each node had a core to itself.
efficiency: the CPU time on the smaller cluster divided by that on the larger one; 1.00 is linear scaling.`;

/** One workload on one cluster. */
export interface Series {
  readonly system: string;
  readonly workload: string;
  /** The number of nodes, or of Valkey's shards. */
  readonly size: number;
  /** CPU time of all processes per request, for each round. */
  readonly cpuUs: readonly number[];
}

interface Column {
  readonly heading: string;
  readonly cellOf: (workload: string) => string;
}

/** Returns the table of one system, with the medians of its rounds. `baseline` names a system to compare it with. */
export function scaleTable(all: readonly Series[], system: string, baseline?: string): string {
  const own = all.filter((series) => series.system === system);
  const sizes = [...new Set(own.map(({ size }) => size))].sort((a, b) => a - b);
  const costUs = (workload: string, size: number, of = system): number | undefined => {
    const found = all.find((series) => series.system === of && series.workload === workload && series.size === size);
    return found && median(found.cpuUs);
  };
  const columns = sizes.map(
    (size): Column => ({
      heading: size === 1 ? '1 node' : `${size} nodes`,
      cellOf: (workload) => capacityText(size, costUs(workload, size)),
    }),
  );
  const replicated = sizes.filter((size) => size >= REPLICATED_SIZE_MIN);
  if (replicated.length > 1) {
    const [from, to] = [Math.min(...replicated), Math.max(...replicated)];
    columns.push({
      heading: `efficiency ${from} to ${to}`,
      cellOf: (workload) => ratioText(costUs(workload, from), costUs(workload, to)),
    });
  }
  for (const size of baseline === undefined ? [] : sizes) {
    columns.push({
      heading: `CPU ÷ ${baseline} on ${size}`,
      cellOf: (workload) => ratioText(costUs(workload, size), costUs(workload, size, baseline)),
    });
  }
  const workloads = [...new Set(own.map(({ workload }) => workload))];
  const rows = workloads.map((workload) => [workload, ...columns.map(({ cellOf }) => cellOf(workload))]);
  return textTable([system, ...columns.map(({ heading }) => heading)], rows);
}

/** Requests per second, if each of `size` nodes had a core to itself. */
export function capacityOf(size: number, cpuUs: number): number {
  return (size * US_PER_SECOND) / cpuUs;
}

function capacityText(size: number, cpuUs: number | undefined): string {
  if (cpuUs === undefined) return MISSING;
  return `${Math.round(capacityOf(size, cpuUs)).toLocaleString('en-US')} (${cpuUs.toFixed(1)})`;
}

function ratioText(dividend: number | undefined, divisor: number | undefined): string {
  return dividend === undefined || divisor === undefined ? MISSING : (dividend / divisor).toFixed(2);
}
