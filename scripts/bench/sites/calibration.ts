/** Finds the load at which two linked sites leave half a core idle. */
import { progress } from '../../harness/script.js';
import { offerLoad } from './set-load.js';
import { drain, type Testbed } from './testbed.js';
import { IDLE_CORES_MIN, loadText, SERVED_SHARE_MIN } from './verdicts.js';

const RATE_MIN = 100;
const RATE_FIRST = 4000;
/** The search ends when its bounds are within this factor. */
const PRECISION = 1.2;
/** Leaves room for the visibility probes, and for a store that grows. */
const IDLE_CORES_MARGIN = 0.15;

export function calibrate(testbed: Testbed, depth: number): Promise<number> {
  const { keys, seconds } = testbed.options;
  return testbed.withSites(async (writer, reader) => {
    await reader.linkTo(writer);
    await testbed.warmUp(writer, { rate: RATE_FIRST, depth, keys });
    return highestRate(async (rate) => {
      await drain(writer);
      const load = await offerLoad(writer.ports, { rate, depth, keys }, seconds);
      progress(`calibrating at ${rate} SETs/s: ${loadText(load)}`);
      return load.servedShare >= SERVED_SHARE_MIN && load.idleCores >= IDLE_CORES_MIN + IDLE_CORES_MARGIN;
    });
  });
}

/** Searches instead of extrapolating, because batching makes a SET cheaper as the rate rises. */
export async function highestRate(fits: (rate: number) => Promise<boolean>): Promise<number> {
  let [low, high, rate] = [0, Number.POSITIVE_INFINITY, RATE_FIRST];
  while (high > low * PRECISION) {
    if (rate < RATE_MIN) throw new Error('no load leaves half a core idle: use an idle machine, or set the rate');
    if (await fits(rate)) low = rate;
    else high = rate;
    rate = Math.round(Math.min(2 * rate, (low + high) / 2));
  }
  return low;
}
