/**
 * `npm test` and the `test:*` scripts: installs and builds what is missing, runs the checks, then the tests.
 * Arguments other than the long run's options go to ava, and leave out the checks.
 * The last line is always `N passed, N failed`; a check that fails counts as one failure.
 */
import { CHECKS_AFTER_BUILD, runChecks } from './checks.mjs';
import { ensureInstalled } from './packages.mjs';
import { portableEnvironment } from './portable-environment.mjs';
import { SetupError } from './project.mjs';
import { build } from './setup.mjs';
import { runAva } from './test-ava.mjs';
import { chooseSeed, LongRun, readLongOptions, USAGE } from './test-long.mjs';
import { runSuite } from './test-suites.mjs';
import { ensureBun, ensureDeployTools, ensureReferenceSystems, ensureTestTools } from './test-tools.mjs';

/** ava prints the duration of a test that took a second or more as `(1h 2m 3.4s)`. */
const TIME_TAKEN = /\((?:(\d+)h ?)?(?:(\d+)m ?)?(?:([\d.]+)s)?\)$/;
const SLOW_S = 20;
const SLOWEST_SHOWN = 15;

/** Each suite's `prepare` installs what its tests need, and returns the environment variables to set for them. */
const SUITES = {
  portable: { checks: CHECKS_AFTER_BUILD, prepare: portableEnvironment },
  extended: { checks: [], prepare: portableEnvironment },
  system: { checks: [], prepare: prepareSystemRun },
  long: { checks: CHECKS_AFTER_BUILD, prepare: prepareLongRun },
};

const suite = Object.keys(SUITES).find((name) => process.argv.includes(`--${name}`)) ?? 'portable';
const isLong = suite === 'long';
const args = process.argv.slice(2).filter((arg) => arg !== `--${suite}`);

if (args.includes('--help')) {
  const command = suite === 'portable' ? 'npm test' : `npm run test:${suite}`;
  console.log(isLong ? USAGE : `Usage: ${command} -- [dist/test/PATH.test.js …] [OPTIONS OF AVA]`);
  process.exit();
}

let passed = 0;
let failed = 0;
try {
  const { avaArgs, ...options } = isLong ? readLongOptions(args) : { avaArgs: args };
  const isWhole = avaArgs.length === 0;
  const longRun = isLong && isWhole ? new LongRun(options) : undefined;
  if (isLong) process.env.TEST_SEED = longRun?.seed ?? chooseSeed();
  ensureInstalled();
  const { checks, prepare } = SUITES[suite];
  const environment = prepare();
  // Node parses these certificates at every start. Only long tests need them, to reach the npm registry.
  if (!isLong && isWhole) delete process.env.NODE_EXTRA_CA_CERTS;
  if (!isLong && isWhole) process.env.TEST_SOURCE_MAPS ??= 'no';
  const failedChecks = compiles() ? [] : ['types'];
  if (checks.length > 0 && isWhole && (options.shard ?? 1) === 1) failedChecks.push(...(await runChecks(checks)));
  Object.assign(process.env, environment);
  showSeed();
  const results = isWhole ? await (longRun?.run() ?? runSuite(suite)) : [await runAva(avaArgs)];
  for (const line of results.flatMap((result) => result.diagnostics)) console.log(line);
  // Repeat the failed checks next to ava's summary, because their output has long since scrolled away.
  for (const name of failedChecks) console.log(`✘ The check of ${name} failed, see above the tests.`);
  const passedLines = results.flatMap((result) => result.passed);
  showSlowest(passedLines);
  longRun?.showFiles();
  showSeed();
  passed = passedLines.length;
  failed = results.reduce((sum, result) => sum + result.failed, failedChecks.length);
} catch (error) {
  console.error(error instanceof SetupError ? error.message : error);
  failed += 1;
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;

function prepareSystemRun() {
  ensureTestTools();
  // The build of the image may need the npm registry.
  return { ...ensureDeployTools(), BUN: ensureBun(), REGISTRY_CA_FILE: process.env.NODE_EXTRA_CA_CERTS ?? '' };
}

function prepareLongRun() {
  return {
    ...prepareSystemRun(),
    ...ensureReferenceSystems(),
    TEST_MODE: 'long',
  };
}

/** Builds, which also checks the types. The compiler emits code despite errors, and that code is tested anyway. */
function compiles() {
  try {
    build();
    return true;
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    console.error(error.message);
    return false;
  }
}

function showSeed() {
  if (!isLong) return;
  const seed = process.env.TEST_SEED;
  console.log(`Seed ${seed}. To replay a file: TEST_SEED=${seed} npm run test:long -- dist/test/PATH.test.js`);
}

function showSlowest(passedLines) {
  const slow = passedLines.flatMap((line) => {
    const [, hours = 0, minutes = 0, seconds = 0] = TIME_TAKEN.exec(line) ?? [];
    const takenS = hours * 3600 + minutes * 60 + Number(seconds);
    return takenS >= SLOW_S ? [{ line, takenS }] : [];
  });
  if (slow.length > 0) console.log('The slowest tests:');
  for (const { line } of slow.sort((a, b) => b.takenS - a.takenS).slice(0, SLOWEST_SHOWN)) console.log(line);
}
