import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';

const LOCK = new URL('../../../../package-lock.json', import.meta.url);

test('npm ci installs the RocksDB binary on every supported Node version', (t) => {
  const { packages } = JSON.parse(readFileSync(LOCK, 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly engines?: object }>>;
  };
  const binding = Object.entries(packages).filter(([path]) => path.includes('@harperfast/rocksdb-js'));
  t.true(binding.length > 1);
  const withEngines = binding.filter(([, { engines }]) => engines !== undefined).map(([path]) => path);
  // These packages work on Node 20 but declare a later version, and npm skips optional packages whose `engines` do not
  // match.
  t.deepEqual(withEngines, [], 'remove "engines" from these in package-lock.json');
});

test('installing from a git URL pulls in no test-only packages', (t) => {
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    readonly devDependencies: Readonly<Record<string, string>>;
  };
  const files = ['server', 'cluster'].flatMap((dir) =>
    readdirSync(dir, { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.tsx?$/.test(file))
      .map((file) => join(dir, file)),
  );
  const sources = [...files, 'scripts/setup/assets.mjs', 'scripts/setup/project.mjs']
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
  const unused = Object.keys(devDependencies).filter(
    (name) => !name.startsWith('@types/') && !new RegExp(`['"]${name}['"/]`).test(sources),
  );
  t.deepEqual(unused, [], 'these belong in test/package.json');
});
