/**
 * Decides which files ava runs. Ava starts a process for each file, and starting one and loading the product takes seconds:
 * far longer than most unit tests. So the files of a folder are imported by one generated file and share its process.
 * Integration tests that use the shared cluster are grouped in the same way.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ROOT } from './project.mjs';

const TESTS = join(ROOT, 'dist', 'test');
/** A unit test belongs to the group of its top folder, such as `unit/cluster`. All simulations form one group. */
const GROUP_OF_FILE = /^(unit\/[^/]+|unit|simulation)\//;
/** Larger groups are split, so that two cores stay busy. */
const GROUP_FILES_MAX = 40;
const NEEDS_OWN_PROCESS = [
  // Hooks apply to every test of a process.
  /\btest\.(serial\.)?(before|after)/,
  // Ava starts once the first file has declared its tests, and does not wait for a top-level await in another.
  /^(const .*)?await /m,
  // These modules measure, patch or depend on the state of the whole process.
  /\/(heap-bytes|power-loss|direct-writes)\.js'/,
];

/** Writes the group files, and returns their paths and those of the other test files of `suite`. */
export function testEntryPoints(suite) {
  const files = readdirSync(TESTS, { recursive: true })
    .filter((file) => file.endsWith('.test.js') && (suite === 'long' || suite === suiteOf(file)))
    .sort();
  const ungrouped = [];
  const groups = new Map();
  for (const file of files) {
    const group = groupOf(file);
    if (group === undefined) ungrouped.push(file);
    else groups.set(group, [...(groups.get(group) ?? []), file]);
  }
  for (const file of readdirSync(TESTS, { recursive: true })) {
    if (file.endsWith('.group.js')) rmSync(join(TESTS, file));
  }
  const grouped = [...groups].flatMap(([group, members]) => writeGroup(group, members));
  return [...ungrouped, ...grouped].map((file) => relative(ROOT, join(TESTS, file)));
}

function suiteOf(file) {
  return /\.(system|long)\.test\.js$/.exec(file)?.[1] ?? 'portable';
}

function groupOf(file) {
  const text = readFileSync(join(TESTS, file), 'utf8');
  if (text.includes("/shared-cluster.js'")) return 'integration';
  return NEEDS_OWN_PROCESS.some((pattern) => pattern.test(text)) ? undefined : GROUP_OF_FILE.exec(file)?.[1];
}

function writeGroup(group, members) {
  const count = Math.ceil(members.length / GROUP_FILES_MAX);
  return Array.from({ length: count }, (_, index) => {
    const file = join(group, count === 1 ? 'all.group.js' : `part-${index + 1}.group.js`);
    const pathTo = (target) => `'./${relative(dirname(file), target)}'`;
    const lines = [
      `import { runOneAtATime } from ${pathTo('one-at-a-time.js')};`,
      ...members.filter((_, position) => position % count === index).map((member) => `import ${pathTo(member)};`),
      'runOneAtATime();',
    ];
    writeFileSync(join(TESTS, file), `${lines.join('\n')}\n`);
    return file;
  });
}
