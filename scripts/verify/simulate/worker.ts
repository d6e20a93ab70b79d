/** Child process of `workers.ts`. Receives the options of one run at a time and sends back its result. */
import type { SimulationOptions } from '../../../test/simulation/random/simulation.js';
import { runSeed } from './one-seed.js';

process.on('message', (options: SimulationOptions) => {
  runSeed(options).then(
    (result) => process.send?.(result),
    (error: unknown) => {
      throw error;
    },
  );
});
// Exit when the parent disconnects.
process.on('disconnect', () => process.exit());
