/** `npm run build`: installs missing packages, then compiles changed sources. */
import { build, ensureInstalled, runScript } from './setup.mjs';

await runScript(() => {
  ensureInstalled();
  build();
});
