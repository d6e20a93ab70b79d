import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';

const LOCK = new URL('../../../../package-lock.json', import.meta.url);

test('npm ci brings the binary of RocksDB on every supported version of Node', (t) => {
  const { packages } = JSON.parse(readFileSync(LOCK, 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly engines?: object }>>;
  };
  const binding = Object.entries(packages).filter(([path]) => path.includes('@harperfast/rocksdb-js'));
  t.true(binding.length > 1);
  const asking = binding.filter(([, { engines }]) => engines !== undefined).map(([path]) => path);
  // They run on Node 20 too, but ask for a later one, and npm leaves out what is optional and asks for another.
  t.deepEqual(asking, [], 'remove "engines" from these in package-lock.json');
});

test('whoever installs from a git URL gets no package that only tests need', (t) => {
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    readonly devDependencies: Readonly<Record<string, string>>;
  };
  const files = ['server', 'cluster'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.tsx?$/.test(file))
      .map((file) => join(folder, file)),
  );
  const sources = [...files, 'scripts/setup/setup.mjs'].map((file) => readFileSync(file, 'utf8')).join('\n');
  const unused = Object.keys(devDependencies).filter(
    (name) => !name.startsWith('@types/') && !new RegExp(`['"]${name}['"/]`).test(sources),
  );
  t.deepEqual(unused, [], 'these belong into test/package.json');
});
