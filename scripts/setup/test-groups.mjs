/**
 * Decides which files share a process. Ava starts a process for each file, and loading the product takes far longer
 * than most unit tests. So the files of a folder are imported by one generated file.
 * Integration tests that use the shared cluster are grouped in the same way.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { DIST, ROOT } from './project.mjs';

const TESTS = join(DIST, 'test');
/** A unit test belongs to the group of its top folder, such as `unit/cluster`. All simulations form one group. */
const GROUP_OF_FILE = /^(unit\/[^/]+|unit|simulation)\//;
const NEEDS_OWN_PROCESS = [
  // Hooks apply to every test of a process.
  /\btest\.(serial\.)?(before|after)/,
  // Ava starts once the first file has declared its tests, and does not wait for a top-level await in another.
  /^(const .*)?await /m,
  // These modules measure, patch or depend on the state of the whole process.
  /\/(heap-bytes|power-loss)\.js['"]/,
];

/** Returns the names of all test files. The name of `test/fuzz/lua-fuzz.long.test.ts` is `fuzz/lua-fuzz.long`. */
export function testFiles() {
  return readdirSync(TESTS, { recursive: true })
    .filter((file) => file.endsWith('.test.js'))
    .map((file) => file.slice(0, -'.test.js'.length))
    .sort();
}

/** An entry point has the `path` that ava runs, and the names of the test `files` that this loads. */
export function entryPointOf(file) {
  return { path: relative(ROOT, join(TESTS, `${file}.test.js`)), files: [file] };
}

/** Returns entry points for `files`. Writes groups of up to `groupFilesMax` files, named after `label`. */
export function groupedEntryPoints(files, label, groupFilesMax) {
  const groups = new Map();
  for (const file of files) {
    const group = groupOf(file);
    groups.set(group, [...(groups.get(group) ?? []), file]);
  }
  return [...groups].flatMap(([group, members]) => {
    if (group === undefined) return members.map(entryPointOf);
    const count = Math.ceil(members.length / groupFilesMax);
    return Array.from({ length: count }, (_, index) => {
      const part = members.filter((_, position) => position % count === index);
      return writeGroup(join(group, `${label}-${index + 1}.group.js`), part);
    });
  });
}

function groupOf(file) {
  const text = readFileSync(join(TESTS, `${file}.test.js`), 'utf8');
  if (/\/shared-cluster\.js['"]/.test(text)) return 'integration';
  return NEEDS_OWN_PROCESS.some((pattern) => pattern.test(text)) ? undefined : GROUP_OF_FILE.exec(file)?.[1];
}

function writeGroup(name, files) {
  const pathTo = (target) => `'./${relative(dirname(name), target)}'`;
  const lines = [
    `import { runOneAtATime } from ${pathTo('one-at-a-time.js')};`,
    ...files.map((file) => `import ${pathTo(`${file}.test.js`)};`),
    'runOneAtATime();',
  ];
  writeFileSync(join(TESTS, name), `${lines.join('\n')}\n`);
  return { path: relative(ROOT, join(TESTS, name)), files };
}
