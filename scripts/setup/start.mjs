/** `npm start`: installs and builds only what it needs, then runs a local cluster. */

import { ensureBuildPackages } from './packages.mjs';
import { runScript } from './project.mjs';
import { buildProgram } from './setup.mjs';

await runScript(async () => {
  ensureBuildPackages();
  buildProgram();
  // Import rather than spawn, so that signals reach the cluster's supervisor directly.
  await import('../../dist/scripts/setup/local-cluster.js');
});
