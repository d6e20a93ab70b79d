/** `npm start`: installs and builds as needed, then runs a local cluster. */

import { ensureInstalled } from './packages.mjs';
import { runScript } from './project.mjs';
import { build } from './setup.mjs';

await runScript(async () => {
  ensureInstalled();
  build();
  // Import rather than spawn, so that signals reach the cluster's supervisor directly.
  await import('../../dist/scripts/setup/local-cluster.js');
});
