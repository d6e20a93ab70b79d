/**
 * Run by npm after an install, before it packs and after that: builds, so that `npx cartwheel` works and packages hold the program. In a package
 * there is nothing to prepare, and npm would warn whoever installs it of such a script. So the script has another name while npm packs.
 */
import { readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { buildProgram, ROOT, runScript, SetupError } from './setup.mjs';

const MANIFEST = join(ROOT, 'package.json');
const NOT_GLOBAL =
  'npm install -g can not install this from a git URL. In a clone: npm pack && npm install -g ./cartwheel-*.tgz';
const NAMES = ['"prepare":', '"prepared":'];

const event = process.env.npm_lifecycle_event;
/** npm's own clone, for an install from a git URL: it is packed next, without another word to us. */
const isNpmsClone = basename(ROOT).startsWith('git-clone');

if (event !== 'postpack') {
  await runScript(() => {
    // npm would install a link to its clone, and then delete that.
    if (isNpmsClone && process.env.npm_config_global) throw new SetupError(NOT_GLOBAL);
    return buildProgram();
  });
}
if (event === 'prepack' || isNpmsClone) rename(...NAMES);
if (event === 'postpack') rename(...NAMES.toReversed());

function rename(from, to) {
  const { atime, mtime } = statSync(MANIFEST);
  writeFileSync(MANIFEST, readFileSync(MANIFEST, 'utf8').replace(from, to));
  // For a build, nothing has changed.
  utimesSync(MANIFEST, atime, mtime);
}
