/** The linter orders the layers (.biome-layers.json). This test also covers the subfolders within a layer. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';

/** May import everything, so it needs no rule. */
const TOP_LAYER = 'scripts/setup/';

const sources = ['cluster', 'server', 'scripts'].flatMap((root) =>
  readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.(tsx?|mjs)$/.test(file))
    .map((file) => join(root, file)),
);

/** The folder of a file, as a list of names. The commands of a type or of search belong to `server/commands`. */
function folderOf(file: string): string[] {
  return dirname(file)
    .replace(/^server\/types\/([^/]+)\/commands/, 'server/commands/$1')
    .replace(/^server\/search\/commands/, 'server/commands/search')
    .split('/');
}

/** `server/datatypes` asks the table of types, whose rows build on it. They are one layer, without cycles of files. */
function layerOf(folder: string): string {
  return folder === 'server/types' ? 'server/datatypes' : folder;
}

/** Maps each folder to the sibling folders that it imports from. */
function folderImports() {
  const imports = new Map<string, Set<string>>();
  for (const file of sources) {
    for (const [, path] of readFileSync(file, 'utf8').matchAll(/(?:from |import\()'(\.[^']+)'/g)) {
      const [from, to] = [file, join(dirname(file), path)].map(folderOf);
      const depth = from.findIndex((name, index) => name !== to[index]) + 1;
      if (depth === 0 || depth > to.length) continue;
      const [importer, imported] = [from, to].map((names) => layerOf(names.slice(0, depth).join('/')));
      if (importer === imported) continue;
      imports.set(importer, (imports.get(importer) ?? new Set<string>()).add(imported));
    }
  }
  return imports;
}

test('sibling folders do not import each other in a cycle', (t) => {
  const imports = folderImports();
  t.true(imports.get('cluster/routing')?.has('cluster/executor'));
  const cyclic = [...imports.keys()].filter((folder) => {
    const reached = new Set(imports.get(folder));
    for (const each of reached) for (const next of imports.get(each) ?? []) reached.add(next);
    return reached.has(folder);
  });
  t.deepEqual(cyclic, []);
});

test('every top-level source folder has a layer rule in the linter', (t) => {
  const rules = readFileSync('.biome-layers.json', 'utf8');
  const layers = new Set(sources.flatMap((file) => /^[^/]+\/[^/]+\//.exec(file)?.[0] ?? []));
  t.deepEqual(
    [...layers].filter((layer) => !rules.includes(`"${layer}`) && layer !== TOP_LAYER),
    [],
  );
});
