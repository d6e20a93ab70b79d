/**
 * A cluster converts to neighbour placement while clients work and clocks drift. That is no fault, so all checks apply.
 * As in a join, clients work only around its steps.
 */
import assert from 'node:assert/strict';
import type { PlacementScheme } from '../../../../cluster/ring/ring.js';
import { Prng } from '../../world/prng.js';
import type { Burst } from '../faults.js';
import type { Stage } from '../stage.js';
import { holdsOnlyAssigned, membershipOf, workAroundChanges } from './join.js';

const SALT = 0x103;
const PERCENT = { conversion: 6, scattered: 25 };
/** Faults begin before the transfers, during them, or while the former replicas are released. */
const FAULT_DELAYS_US = [1, 100_000, 600_000, 3_000_000];
/** Clocks are slewed at chrony's fastest rate as the ring changes, and then drift like poor oscillators. */
const SLEW = { rate: 0.083, usMax: 200_000 };
const DRIFT = 0.0004;

/** Uses a generator of its own, so that it does not affect what else a seed draws. */
export function drawPlacement(seed: number): { scheme: PlacementScheme; converts: boolean } {
  const percent = new Prng(seed ^ SALT).below(100);
  return { scheme: percent < PERCENT.scattered ? 'scattered' : 'neighbours', converts: percent < PERCENT.conversion };
}

/** `injectFaults` runs at some point of the conversion. */
export async function convertDuring(stage: Stage, burst: Burst, injectFaults: () => Promise<void>): Promise<void> {
  const { cluster, random } = stage;
  const { machines } = cluster.small;
  const drifting = stage.configuration.hasExactClocks ? [] : machines;
  const drift = (by: number): void => {
    for (const machine of drifting) cluster.serverOn(machine)?.process.setClockRate(1 + by * random.between(-1, 1));
  };
  drift(SLEW.rate);
  void stage.sleep(random.below(SLEW.usMax)).then(() => drift(DRIFT));
  const { work, end } = workAroundChanges(stage, burst);
  cluster.isThrottled = false;
  void work();
  await stage.sleep(random.below(10_000));
  assert.equal(await membershipOf(random.pick(machines)).useNeighbours(), undefined);
  await stage.sleep(random.below(random.pick(FAULT_DELAYS_US)));
  await injectFaults();
  cluster.isThrottled = false;
  await stage.until(() =>
    machines.every(
      (machine) => membershipOf(machine).ring().scheme === 'neighbours' && holdsOnlyAssigned(machine, stage),
    ),
  );
  await end();
}
