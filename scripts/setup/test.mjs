/**
 * `npm test`, `npm run test:system` and `npm run test:long`: installs and builds what is missing, runs the checks, then the tests.
 * Arguments go to ava, and leave out the checks.
 * The last line is always `N passed, N failed`; a check that fails counts as one failure.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { CHECKS_AFTER_BUILD, runChecks } from './checks.mjs';
import { ensureInstalled } from './packages.mjs';
import { portableEnvironment } from './portable-environment.mjs';
import { ROOT, SetupError } from './project.mjs';
import { build } from './setup.mjs';
import { testEntryPoints } from './test-groups.mjs';
import { ensureDeployTools, ensureReferenceSystems, ensureTestTools } from './test-tools.mjs';

/** The lines of ava's summary that mean a failure. */
const FAILURE_LINE =
  /^\s*(\d+) (?:tests? failed|hooks? failed|uncaught exceptions?|unhandled rejections?|tests? remained pending)\b/;
const PASSED_LINE = /^\s*(\d+) tests? passed\b/;
const TEST_PASSED = /^\s{2}[✔√] (?!\[)/;
/** ava prints the duration of a test that took a second or more as `(1h 2m 3.4s)`. */
const TIME_TAKEN = /\((?:(\d+)h ?)?(?:(\d+)m ?)?(?:([\d.]+)s)?\)$/;
const SLOW_S = 20;
const SLOWEST_SHOWN = 15;
const SEED_END = 2 ** 30;
/**
 * This test runs alone because it assumes one fault at a time with default timeouts. Concurrent tests could starve a
 * second node of CPU.
 */
const RUNS_ALONE = /exactly-once\.long\.test\.js$/;

/** Each suite's `prepare` installs what its tests need, and returns the environment variables to set for them. */
const SUITES = {
  portable: { checks: CHECKS_AFTER_BUILD, prepare: portableEnvironment },
  system: { checks: [], prepare: prepareSystemRun },
  long: { checks: CHECKS_AFTER_BUILD, prepare: prepareLongRun },
};

const suite = ['long', 'system'].find((name) => process.argv.includes(`--${name}`)) ?? 'portable';
const isLong = suite === 'long';
const avaArgs = process.argv.slice(2).filter((arg) => arg !== `--${suite}`);

let passed = 0;
let failed = 0;
try {
  ensureInstalled();
  const { checks, prepare } = SUITES[suite];
  const environment = prepare();
  // Node parses these certificates at every start. Only long tests need them, to reach the npm registry.
  if (!isLong && avaArgs.length === 0) delete process.env.NODE_EXTRA_CA_CERTS;
  const failedChecks = compiles() ? [] : ['types'];
  if (checks.length > 0 && avaArgs.length === 0) failedChecks.push(...(await runChecks(checks)));
  Object.assign(process.env, environment);
  showSeed();
  const files = avaArgs.length > 0 ? [] : testEntryPoints(suite);
  const tests = await runTests([...avaArgs, ...files.filter((file) => !RUNS_ALONE.test(file))]);
  for (const file of files.filter((each) => RUNS_ALONE.test(each))) {
    const alone = await runTests([file]);
    tests.passed += alone.passed;
    tests.failed += alone.failed;
  }
  // Repeat the failed checks next to ava's summary, because their output has long since scrolled away.
  for (const name of failedChecks) console.log(`✘ The check of ${name} failed, see above the tests.`);
  showSlowest(tests.slow);
  showSeed();
  passed = tests.passed;
  failed = failedChecks.length + tests.failed;
} catch (error) {
  console.error(error instanceof SetupError ? error.message : error);
  failed += 1;
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;

function prepareSystemRun() {
  ensureTestTools();
  return {};
}

function prepareLongRun() {
  return {
    ...prepareSystemRun(),
    ...ensureDeployTools(),
    ...ensureReferenceSystems(),
    TEST_MODE: 'long',
    TEST_SEED: process.env.TEST_SEED ?? `${randomInt(SEED_END)}`,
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

/** Runs ava, passing its output through and counting the results. Finding no tests counts as a failure. */
async function runTests(args) {
  const env = process.stdout.isTTY ? { ...process.env, FORCE_COLOR: '1' } : process.env;
  const child = spawn(process.execPath, [join(ROOT, 'node_modules/ava/entrypoints/cli.mjs'), ...args], {
    cwd: ROOT,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const counts = { ticks: 0, passed: 0, failed: 0, slow: [] };
  let partial = '';
  child.stdout.setEncoding('utf8');
  child.stdout.on('data', (chunk) => {
    process.stdout.write(chunk);
    const lines = (partial + chunk).split('\n');
    partial = lines.pop() ?? '';
    for (const line of lines) countLine(counts, stripVTControlCharacters(line));
  });
  const exitCode = await new Promise((resolve) => {
    child.on('error', () => resolve(1));
    child.on('close', (code) => resolve(code ?? 1));
  });
  // ava leaves the number of passed tests out of its summary when one failed.
  const passedTests = counts.passed || counts.ticks;
  const succeeded = exitCode === 0 && passedTests > 0;
  return { passed: passedTests, failed: succeeded ? counts.failed : Math.max(1, counts.failed), slow: counts.slow };
}

function countLine(counts, line) {
  // A horizontal rule precedes ava's summary. Discard any counts parsed from test output before it.
  if (/^\s*[─-]\s*$/.test(line)) {
    counts.passed = 0;
    counts.failed = 0;
  } else if (PASSED_LINE.test(line)) {
    counts.passed = Number(PASSED_LINE.exec(line)[1]);
  } else if (FAILURE_LINE.test(line)) {
    counts.failed += Number(FAILURE_LINE.exec(line)[1]);
  } else if (TEST_PASSED.test(line)) {
    counts.ticks += 1;
    const [, hours = 0, minutes = 0, seconds = 0] = TIME_TAKEN.exec(line) ?? [];
    const takenS = hours * 3600 + minutes * 60 + Number(seconds);
    if (takenS >= SLOW_S) counts.slow.push({ line, takenS });
  }
}

function showSlowest(slow) {
  if (slow.length > 0) console.log('The slowest tests:');
  for (const { line } of slow.sort((a, b) => b.takenS - a.takenS).slice(0, SLOWEST_SHOWN)) console.log(line);
}
