/** Installs the packages in the lock file. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, runHere, SetupError } from './project.mjs';

const NODE_MAJOR_MIN = 20;
/** `npm ci` flags that also install the test and benchmark dependencies. */
const ALL_WORKSPACES = ['--workspaces', '--include-workspace-root', '--ignore-scripts'];

/** Runs `npm ci` unless node_modules matches the lock file. */
export function ensureInstalled() {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < NODE_MAJOR_MIN) {
    throw new SetupError(`Node ${NODE_MAJOR_MIN} or later is needed, this is ${process.versions.node}.`);
  }
  if (isInstalled()) return;
  console.log('Installing packages (npm ci) …');
  if (install()) return;
  // Retry, because npm skips an optional package whose download fails, and that may be this platform's compiler binary.
  console.log('That did not work, see above; trying once more …');
  if (!install()) throw new SetupError('npm ci failed, see above.');
}

/**
 * Runs `npm ci` and returns whether it succeeded. Dev dependencies are included even in production, because the build
 * needs them. The `--no-…` flags override options inherited from a parent npm, such as `npm install -g`.
 */
export function install(extraArgs = ALL_WORKSPACES, dir = ROOT) {
  const args = ['ci', '--include=dev', '--no-global', '--no-dry-run', '--no-audit', '--no-fund', ...extraArgs];
  return runHere('npm', args, process.env, dir) === 0;
}

/**
 * Compares the lock file with npm's record of installed packages, node_modules/.package-lock.json. Modification times
 * are unreliable, because npm and git both touch these files without changing them.
 */
function isInstalled() {
  const recordPath = join(ROOT, 'node_modules', '.package-lock.json');
  if (!existsSync(recordPath)) return false;
  const installed = JSON.parse(readFileSync(recordPath, 'utf8')).packages ?? {};
  const locked = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).packages;
  return Object.entries(locked).every(([path, wanted]) => {
    // Skip the project itself and its test workspace.
    if (!path.startsWith('node_modules/') || wanted.link === true) return true;
    const found = installed[path];
    // Optional packages for other platforms are listed in the lock file but not installed.
    return found ? found.version === wanted.version && existsSync(join(ROOT, path)) : wanted.optional === true;
  });
}
