import type { SimulationOptions } from './simulation.js';

const MS_PER_MINUTE = 60_000;

/** Returns the command line that replays a run with tracing. */
export function replayCommand({
  seed,
  nodes,
  durationMs,
  durability,
  faults,
  isLarge,
  pace,
  only,
  orderEvent,
  orderWorkload,
}: SimulationOptions): string {
  const parts = [
    `npm run simulate -- --seed ${seed}`,
    `--minutes ${(durationMs * (isLarge === true ? (pace ?? 1) : 1)) / MS_PER_MINUTE}`,
  ];
  if (nodes !== undefined) parts.push(`--nodes ${nodes}`);
  if (durability !== undefined && isLarge !== true) parts.push(`--durability ${durability}`);
  if (faults !== undefined && isLarge !== true) parts.push(`--faults ${faults.join(',')}`);
  if (only !== undefined) parts.push(`--only ${only}`);
  if (orderWorkload !== undefined) parts.push(`--workload ${orderWorkload}`);
  if (orderEvent !== undefined) parts.push(`--during ${orderEvent}`);
  return [...parts, '--trace'].join(' ');
}
