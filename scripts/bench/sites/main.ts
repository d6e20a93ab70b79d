/** `npm run bench:sites`: measures two linked sites against their targets (see `../README.md`). */

import { cpus } from 'node:os';
import { ROUND_TRIP_MS } from '../../harness/processes/remote-site.js';
import { defineScript, progress } from '../../harness/script.js';
import { calibrate } from './calibration.js';
import { measureCpu } from './cpu.js';
import { measureCatchUp, measureLag } from './outage.js';
import { FLAGS, type MeasurementName, type Options, optionsOf } from './plan.js';
import { measureSeeding } from './seeding.js';
import type { Load } from './set-load.js';
import { Testbed } from './testbed.js';
import type { Verdict } from './verdicts.js';
import { measureVisibility } from './visibility.js';

const PIPELINE_DEPTH = 16;
/**
 * The full rate nearly saturates a node's main thread, which leaves no time for a second loaded site or for a catch-up.
 */
const HALF_LOAD = 0.5;

function measurementsOf(testbed: Testbed): Record<MeasurementName, () => Promise<Verdict>> {
  const { options } = testbed;
  const rates = new Map([
    [1, options.rate],
    [PIPELINE_DEPTH, options.pipelinedRate],
  ]);
  const loaded = async (depth: number, measure: (on: Testbed, load: Load) => Promise<Verdict>): Promise<Verdict> => {
    const fullRate = rates.get(depth) ?? (await calibrate(testbed, depth));
    rates.set(depth, fullRate);
    const rate = Math.round(measure === measureVisibility ? fullRate : fullRate * HALF_LOAD);
    const { outcome, text } = await measure(testbed, { rate, depth, keys: options.keys });
    return { outcome, text: `at ${rate} SETs/s, ${text}` };
  };
  return {
    cpu: () => loaded(1, measureCpu),
    'cpu-pipelined': () => loaded(PIPELINE_DEPTH, measureCpu),
    visibility: () => loaded(1, measureVisibility),
    'catch-up': () => loaded(1, measureCatchUp),
    seeding: () => measureSeeding(testbed),
    lag: () => measureLag(testbed),
  };
}

async function run(options: Options): Promise<void> {
  const testbed = new Testbed(options);
  console.log(`nodes per site: ${options.launch.nodeCount}, round trip: ${ROUND_TRIP_MS} ms, cores: ${cpus().length}`);
  const measurements = measurementsOf(testbed);
  for (const name of options.only) {
    progress(name);
    const { outcome, text } = await measurements[name]().catch((error: unknown) => ({
      outcome: 'FAILED',
      text: String(error),
    }));
    const label = `${outcome.padEnd(9)}${name.padEnd(15)}`;
    console.log(label + text.replaceAll('\n', `\n${' '.repeat(label.length)}`));
    if (outcome !== 'met') process.exitCode = 1;
  }
}

export const script = defineScript(FLAGS, (values) => run(optionsOf(values)));
