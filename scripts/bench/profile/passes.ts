/** `npm run passes`: counts the source files on a request's code path in a three-node cluster. */

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text, toggle, type Values } from '../../harness/flags.js';
import { scratchDir } from '../../harness/processes/launcher.js';
import { UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import { defineScript } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { type BuiltRevision, buildRevision } from '../throughput/revision.js';
import { countPasses, REQUEST_KINDS } from './count-passes.js';

const FLAGS = {
  compare: text('REV', 'also build this git revision, and count in both'),
  files: toggle('list the files, each with the number of its functions that run'),
};

/** Returns the counts of files, coordinator files, executed functions and source lines. */
function statsOf({ program }: BuiltRevision, files: ReadonlyMap<string, number>): number[] {
  const names = [...files.keys()];
  const linesOf = (name: string): number =>
    readFileSync(join(dirname(program), '../..', name), 'utf8').split('\n').length - 1;
  const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);
  const inCoordinator = names.filter((name) => /^cluster\/(coordinator|quorum|placement)\//.test(name));
  return [names.length, inCoordinator.length, sum([...files.values()]), sum(names.map(linesOf))];
}

async function run({ compare, files: listsFiles }: Values<typeof FLAGS>): Promise<void> {
  const trees: BuiltRevision[] = [{ name: 'this tree', program: UNBUNDLED_PROGRAM }];
  if (compare !== undefined) trees.unshift(await buildRevision(compare, scratchDir()));
  const passes: ReadonlyMap<string, number>[][] = [];
  for (const { program } of trees) passes.push(await countPasses(program));
  const kinds = Object.keys(REQUEST_KINDS);
  for (const [at, kind] of listsFiles === true ? kinds.entries() : []) {
    const names = [...new Set(passes.flatMap((tree) => [...tree[at].keys()]))].sort();
    const rows = names.map((name) => [name, ...passes.map((tree) => String(tree[at].get(name) ?? ''))]);
    console.log(`${textTable([kind, ...trees.map(({ name }) => name)], rows)}\n`);
  }
  const rows = kinds.flatMap((kind, at) =>
    trees.map((tree, index) => [`${kind}, ${tree.name}`, ...statsOf(tree, passes[index][at]).map(String)]),
  );
  console.log(textTable(['request', 'files', 'of the coordinator', 'functions', 'lines of the files'], rows));
}

export const script = defineScript(FLAGS, run);
