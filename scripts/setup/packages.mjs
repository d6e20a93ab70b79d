/** Installs the packages in the lock file: those of the build, or also those of the tests. */
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ROOT, runHere, SetupError } from './project.mjs';

const NODE_MAJOR_MIN = 26;
const PLATFORM = `${process.platform}-${process.arch}`;
/** The binaries of the compiler and the bundler. They are optional packages, so npm may have skipped them. */
const BUILD_TOOLS = [`@typescript/typescript-${PLATFORM}`, `@esbuild/${PLATFORM}`];
/** npm creates this link when it installs the tests' packages. */
const TESTS_LINK = join(ROOT, 'node_modules', 'cartwheel-tests');
/** The flags override the user's configuration and the options of a parent npm, such as `--omit` and `--global`. */
const INSTALL = ['ci', '--include=dev', '--include=optional', '--no-global', '--no-dry-run'];
const NO_EXTRA_STEPS = ['--ignore-scripts', '--no-audit', '--no-fund'];
const WITH_TESTS = ['--workspaces', '--include-workspace-root'];

/** Installs all packages, unless they match the lock file. */
export function ensureInstalled() {
  checkNodeVersion();
  if (!isInstalled(['', 'test'])) install(ROOT, WITH_TESTS);
}

/** Installs the packages that the server's build needs, unless they match the lock file. */
export function ensureBuildPackages() {
  checkNodeVersion();
  // `npm ci` empties node_modules, so the tests' packages are reinstalled if they were there.
  if (!isInstalled([''])) install(ROOT, existsSync(TESTS_LINK) ? WITH_TESTS : []);
}

function checkNodeVersion() {
  if (Number.parseInt(process.versions.node, 10) < NODE_MAJOR_MIN) {
    throw new SetupError(`Node ${NODE_MAJOR_MIN} or later is needed, this is ${process.versions.node}.`);
  }
}

export function hasBuildTools(dir) {
  return BUILD_TOOLS.every((name) => existsSync(join(dir, 'node_modules', name)));
}

/** Runs `npm ci` in `dir`. Throws a `SetupError` unless the build tools are there afterwards. */
export function install(dir, flags = []) {
  const succeeds = () => runHere('npm', [...INSTALL, ...NO_EXTRA_STEPS, ...flags], process.env, dir) === 0;
  console.log('Installing packages (npm ci) …');
  if (succeeds() && hasBuildTools(dir)) return;
  // Retry, because npm silently skips an optional package whose download fails.
  console.log('The installation is incomplete; trying once more …');
  if (!succeeds()) throw new SetupError('npm ci failed, see above.');
  if (!hasBuildTools(dir)) throw new SetupError(`The build needs ${BUILD_TOOLS.join(' and ')}, which npm skipped.`);
}

/**
 * Compares the lock file with npm's record of installed packages, node_modules/.package-lock.json. Modification times
 * are unreliable, because npm and git both touch these files without changing them.
 * @param workspaces paths in the lock file, where '' is the project itself
 */
function isInstalled(workspaces) {
  const recordPath = join(ROOT, 'node_modules', '.package-lock.json');
  if (!existsSync(recordPath) || !hasBuildTools(ROOT)) return false;
  const installed = JSON.parse(readFileSync(recordPath, 'utf8')).packages ?? {};
  const locked = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).packages;
  return neededPackages(locked, workspaces).every((path) => {
    const [found, wanted] = [installed[path], locked[path]];
    // Optional packages for other platforms are listed in the lock file but not installed.
    return found ? found.version === wanted.version && existsSync(join(ROOT, path)) : wanted.optional === true;
  });
}

/** Returns the paths of the workspaces' direct and indirect dependencies. */
function neededPackages(locked, workspaces) {
  const paths = new Set(workspaces);
  for (const path of paths) {
    const { dependencies, devDependencies, optionalDependencies, peerDependencies, peerDependenciesMeta } =
      locked[path];
    const peers = Object.keys(peerDependencies ?? {}).filter((name) => !peerDependenciesMeta?.[name]?.optional);
    for (const name of [...Object.keys({ ...dependencies, ...devDependencies, ...optionalDependencies }), ...peers]) {
      const found = resolveLocked(locked, path, name);
      if (found !== undefined) paths.add(found);
    }
  }
  return [...paths].slice(workspaces.length);
}

/** Finds a package in the nearest node_modules at or above `dir`, as Node does. */
function resolveLocked(locked, dir, name) {
  const path = posix.join(dir, 'node_modules', name);
  if (path in locked) return path;
  return dir === '.' ? undefined : resolveLocked(locked, posix.dirname(dir), name);
}
