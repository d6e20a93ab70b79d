import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';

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

test('no package is installed under test/, where the compiled tests cannot find it', (t) => {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as { readonly packages: object };
  const hidden = Object.keys(packages).filter((path) => path.startsWith('test/node_modules/'));
  t.deepEqual(hidden, []);
});
