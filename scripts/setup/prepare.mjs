/**
 * npm lifecycle script, run after install and before and after packing. Builds the program, so that `npx cartwheel`
 * works and packages contain it. A published package needs no `prepare` script, and npm would warn about one on
 * install, so the script is renamed in package.json during packing.
 */
import { readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT, runScript, SetupError } from './project.mjs';
import { buildPackage } from './setup.mjs';

const MANIFEST = join(ROOT, 'package.json');
const NOT_GLOBAL =
  'npm install -g can not install this from a git URL. In a clone: npm pack && npm install -g ./cartwheel-*.tgz';
const NAMES = ['"prepare":', '"prepared":'];

const event = process.env.npm_lifecycle_event;
/** When installing from a git URL, npm makes a temporary clone and packs it without running this script again. */
const isNpmsClone = basename(ROOT).startsWith('git-clone');

if (event !== 'postpack') {
  await runScript(() => {
    // A global install would link to npm's temporary clone, which npm then deletes.
    if (isNpmsClone && process.env.npm_config_global) throw new SetupError(NOT_GLOBAL);
    return buildPackage();
  });
}
if (event === 'prepack' || isNpmsClone) rename(...NAMES);
if (event === 'postpack') rename(...NAMES.toReversed());

function rename(from, to) {
  const { atime, mtime } = statSync(MANIFEST);
  writeFileSync(MANIFEST, readFileSync(MANIFEST, 'utf8').replace(from, to));
  // Restore the timestamps, so that the edit does not trigger a rebuild.
  utimesSync(MANIFEST, atime, mtime);
}
