/** Runs the check of type names on a copy of the sources. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import test from 'ava';

/** By file: code that knows a type. The last type is added by the test. */
const PLANTED = {
  'server/net/a.ts': "import { parseJson } from '../types/json/text.js';",
  'server/net/b.ts': "const { Stream } = await import('../types/stream/stream.js');",
  'cluster/quorum/c.ts': "import type { JSON_TYPE } from '../types/json.js';",
  'server/types/hash/d.ts': "if (type === 'ReJSON-RL') return;",
  'server/net/e.ts': "name.startsWith('json.');",
  'server/net/f.ts': '/^json\\./.test(name);',
  'server/net/g.ts': "client.call('JSON.GET');",
  'server/net/h.ts': "const rules = ['+@json'];",
  'server/net/i.ts': "const reads = 'get toy.read';",
  'server/net/j.ts': "const advice = 'use a spinning top';",
  'server/net/k.ts': "name.startsWith('BF.');",
  'server/net/l.ts': '/^(?:toy|other)\\./i.test(name);',
  'server/net/m.ts': '/^JSON[.]/.test(name);',
  'server/net/n.ts': "if (category === 'bloom') return;",
  'server/net/o.ts': "if (group === 'cms') return;",
};
const HARMLESS = `import { json } from 'node:stream/consumers';
// It's JSON.
const text = json.length > 0 ? JSON.stringify(json) : 'application/json, package.json or json.md';`;
const TOY = `export const toyType = {
  name: 'Toy-TYPE',
  family: { group: 'toy', title: 'spinning tops' },
  redisModule: { name: 'toys', prefix: 'toy.' },
};`;

test('the check reports shared code that knows a type, including a type that is new', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-types-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  for (const folder of ['server', 'cluster'])
    cpSync(folder, join(dir, folder), { recursive: true, filter: (path) => !path.endsWith('docs') });
  symlinkSync(resolve('node_modules'), join(dir, 'node_modules'));
  mkdirSync(join(dir, 'server/types/toy'));
  appendFileSync(join(dir, 'server/types/table.ts'), "import { toyType } from './toy/type.js';");
  const files = { ...PLANTED, 'server/net/harmless.ts': HARMLESS, 'server/types/toy/type.ts': TOY };
  for (const [path, text] of Object.entries(files)) writeFileSync(join(dir, path), text);
  const check = resolve('scripts/setup/type-names.mjs');
  const { status, stderr } = spawnSync(process.execPath, [check], { cwd: dir, encoding: 'utf8' });
  t.is(status, 1);
  t.deepEqual(stderr.match(/^\S+\.ts(?= )/gm)?.sort(), Object.keys(PLANTED).sort(), stderr);
});
