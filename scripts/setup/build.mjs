/** `npm run build`: installs missing packages, then compiles changed sources. */

import { ensureInstalled } from './packages.mjs';
import { runScript } from './project.mjs';
import { build } from './setup.mjs';

await runScript(() => {
  ensureInstalled();
  build();
});
