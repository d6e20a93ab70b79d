/** Divides the tests between `npm test`, `test:extended` and `test:system`, so that each runs in exactly one. */
import { SHORT_FORMS } from '../../test/costs.mjs';
import { runAva } from './test-ava.mjs';
import { groupedEntryPoints, testFiles } from './test-groups.mjs';

/** Larger groups are split, so that two cores stay busy. */
const GROUP_FILES_MAX = 60;
const COSTLY_GROUP_FILES_MAX = 15;

/** Runs a suite, and returns a list of results in the form of `runAva`. */
export async function runSuite(suite) {
  const all = testFiles();
  const results = [];
  for (const { label, files, patterns = [] } of batchesOf(suite, all)) {
    const groupFilesMax = files[0] in SHORT_FORMS ? COSTLY_GROUP_FILES_MAX : GROUP_FILES_MAX;
    const paths = groupedEntryPoints(files, label, groupFilesMax).map(({ path }) => path);
    if (paths.length > 0) results.push(await runAva([...paths, ...patterns.map((each) => `--match=${each}`)]));
  }
  if (suite === 'portable' && results.every(({ failed }) => failed === 0)) results.push(checkShortForms(all, results));
  return results;
}

/** Ava applies title patterns to all its files. So divided files run apart, with the patterns or their negations. */
function batchesOf(suite, all) {
  if (suite === 'system') return [{ label: 'system', files: all.filter((file) => file.endsWith('.system')) }];
  const portable = all.filter((file) => !/\.(system|long)$/.test(file));
  const divided = portable.filter((file) => SHORT_FORMS[file]?.length > 0);
  const patterns = divided.flatMap((file) => SHORT_FORMS[file]);
  if (suite === 'portable') {
    return [
      { label: 'part', files: portable.filter((file) => !(file in SHORT_FORMS)) },
      { label: 'short', files: divided, patterns },
    ];
  }
  return [
    { label: 'extended', files: portable.filter((file) => SHORT_FORMS[file]?.length === 0) },
    { label: 'variants', files: divided, patterns: patterns.map((pattern) => `!${pattern}`) },
  ];
}

/** Without this check, renaming a test would silently remove its subject from `npm test`. */
function checkShortForms(all, results) {
  const output = results.flatMap(({ passed }) => passed).join('\n');
  const hasPassed = (pattern) => {
    const title = pattern.replace(/[^\w\s*]/g, '\\$&').replaceAll('*', '.*');
    return new RegExp(`[✔√›] ${title}( \\([\\d. hms]+\\))?$`, 'm').test(output);
  };
  const stale = Object.entries(SHORT_FORMS).flatMap(([file, patterns]) =>
    all.includes(file) ? patterns.filter((pattern) => !hasPassed(pattern)) : [file],
  );
  const diagnostics = stale.map((name) => `✘ test/costs.mjs names '${name}', which matches no test.`);
  return { passed: [], failed: stale.length, diagnostics };
}
