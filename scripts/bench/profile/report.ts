/** The tables of a profile. */
import { textTable } from '../../harness/text-table.js';
import { type CallFrame, IDLE, pathOf } from './cost-centres.js';
import { type SelfCost, sumBy } from './self-costs.js';
import type { ThreadTimes } from './threads.js';

/** Recorded costs, and the number of requests served during the recording. */
export interface Recording {
  /** In µs (including idle time) for CPU profiles, or bytes for allocation profiles. */
  readonly costs: readonly SelfCost[];
  readonly requests: number;
}

/**
 * Converts sampled wall time, which is inflated on a busy machine, to CPU time by scaling non-idle time to total
 * `cpuUs`. Does not scale if `cpuUs` is unknown.
 */
export function asCpuTime(costs: readonly SelfCost[], cpuUs: number | undefined): SelfCost[] {
  const busyUs = busyOf(costs).reduce((sum, { self }) => sum + self, 0);
  const factor = cpuUs === undefined || cpuUs === 0 || busyUs === 0 ? 1 : cpuUs / busyUs;
  return costs.map((cost) => ({ ...cost, self: cost.self * factor }));
}

/** Time and memory by cost centre, the costliest first. */
export function centreTable(cpu: Recording, allocations: Recording): string {
  const us = sumBy(busyOf(cpu.costs), ({ centre }) => centre);
  const bytes = sumBy(allocations.costs, ({ centre }) => centre);
  const [allUs, allBytes] = [total(us), total(bytes)];
  const row = (name: string, ofTime: number, ofMemory: number): string[] => [
    name,
    percent(ofTime, allUs),
    (ofTime / cpu.requests).toFixed(2),
    percent(ofMemory, allBytes),
    (ofMemory / allocations.requests).toFixed(0),
  ];
  const centres = [...new Set([...us.keys(), ...bytes.keys()])].sort((a, b) => (us.get(b) ?? 0) - (us.get(a) ?? 0));
  return textTable(
    ['cost centre', 'busy time', 'µs per request', 'allocated', 'bytes per request'],
    [...centres.map((centre) => row(centre, us.get(centre) ?? 0, bytes.get(centre) ?? 0)), row('all', allUs, allBytes)],
  );
}

/** How much of the time the thread was idle, as `12.3 %`. */
export function idleShare(costs: readonly SelfCost[]): string {
  const sums = sumBy(costs, ({ centre }) => centre);
  return percent(sums.get(IDLE) ?? 0, total(sums));
}

/** Formats the functions with the highest self cost, summed over all callers. */
export function functionTable({ costs, requests }: Recording, unit: string, count: number): string {
  const sums = sumBy(busyOf(costs), ({ frame }) => functionText(frame));
  const all = total(sums);
  const rows = [...sums]
    .sort(([, a], [, b]) => b - a)
    .slice(0, count)
    .map(([name, self]) => [name, percent(self, all), (self / requests).toFixed(2)]);
  return textTable(['function', 'share', `${unit} per request`], rows);
}

function busyOf(costs: readonly SelfCost[]): SelfCost[] {
  return costs.filter(({ centre }) => centre !== IDLE);
}

/** Formats a frame, e.g. `applyPut  cluster/storage/replica/replica.js:120`. */
function functionText({ functionName, url, lineNumber }: CallFrame): string {
  const name = functionName === '' ? '(anonymous)' : functionName;
  return url === '' ? `${name}  native` : `${name}  ${pathOf(url)}:${lineNumber + 1}`;
}

/** The CPU time of a process by thread. */
export function threadTable(times: ThreadTimes, requests: number): string {
  const rows = [...times]
    .filter(([, us]) => us > 0)
    .sort(([, a], [, b]) => b - a)
    .map(([name, us]) => [name, (us / requests).toFixed(2)]);
  return textTable(['thread', 'CPU µs per request'], rows);
}

function total(sums: ReadonlyMap<string, number>): number {
  return [...sums.values()].reduce((sum, value) => sum + value, 0);
}

function percent(part: number, whole: number): string {
  return whole === 0 ? '' : `${((part / whole) * 100).toFixed(1)} %`;
}
