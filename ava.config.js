import { availableParallelism } from 'node:os';

/** Start order: tests with real processes first, because they mostly wait, and the many short tests last. */
const ORDER = ['integration/', 'simulation/', 'commands/', 'fuzz/', 'unit/'].map((folder) => `dist/test/${folder}`);

function rank(path) {
  const isGroup = path.endsWith('.group.js');
  return 2 * ORDER.findIndex((folder) => path.includes(folder)) - (isGroup ? 1 : 0);
}

/** Test processes are short-lived: a large young heap from the start and a later optimising compiler save CPU time. */
const V8_FLAGS = ['--min-semi-space-size=16', '--single-threaded-gc', '--invocation-count-for-turbofan=24000'];

export default {
  // `npm test` writes the groups, and names the files to run: see scripts/setup/test-groups.mjs.
  files: ['dist/test/**/*.{test,group}.js'],
  // xxh3.js has a top-level await. Unless it is loaded first, grouped test files that import it declare their tests too
  // late.
  require: [
    ...(process.env.TEST_SOURCE_MAPS === 'no' ? ['./dist/test/skip-source-maps.js'] : []),
    ...(process.env.TEST_MODE === 'portable' ? ['./dist/test/hide-linux.js'] : []),
    './dist/test/seed-properties.js',
    './dist/cluster/versioning/xxh3.js',
  ],
  workerThreads: false,
  nodeArguments: V8_FLAGS,
  // Integration tests mostly wait, so more files than cores are needed to keep the cores busy.
  concurrency: availableParallelism() + 2,
  // This timeout detects hangs, not slow tests. On a busy machine one simulation may be silent for minutes.
  timeout: '10m',
  sortTestFiles: (one, other) => rank(one) - rank(other) || one.localeCompare(other),
};
