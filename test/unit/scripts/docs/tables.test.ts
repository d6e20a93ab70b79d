import { readFileSync } from 'node:fs';
import test from 'ava';
import { replaceSection } from '../../../../scripts/docs/markers.js';
import { PAGES, withTables } from '../../../../scripts/docs/tables.js';
import { KEYSPACE_SETTINGS } from '../../../../server/config/option-groups/replication.js';

for (const page of Object.keys(PAGES)) {
  test(`the tables in ${page} match the code (regenerate with npm run docs)`, (t) => {
    const text = readFileSync(page, 'utf8');
    t.is(withTables(page, text), text);
  });
}

test('options.md explains every keyspace setting', (t) => {
  const [, section = ''] = /^## Keyspaces$(.*?)^## /ms.exec(readFileSync('server/docs/options.md', 'utf8')) ?? [];
  for (const name of KEYSPACE_SETTINGS) t.regex(section, new RegExp(`\`${name}[\`=]`), name);
});

test('a section is replaced between its markers and nowhere else', (t) => {
  const text = 'a\n<!-- x:begin -->\nold\n<!-- x:end -->\nb\n<!-- y:begin --><!-- y:end -->\n';
  const replaced = 'a\n<!-- x:begin -->\n\nnew $& $1\n\n<!-- x:end -->\nb\n<!-- y:begin --><!-- y:end -->\n';
  t.is(replaceSection(text, 'x', 'new $& $1\n'), replaced);
  t.is(replaceSection(replaced, 'x', 'new $& $1\n'), replaced);
});

test('missing, swapped or doubled markers are an error', (t) => {
  const [begin, end] = ['<!-- x:begin -->', '<!-- x:end -->'];
  for (const text of ['', begin, end, end + begin, begin + end + end, begin + begin + end]) {
    t.throws(() => replaceSection(text, 'x', 'new'), { message: /x:begin/ }, text);
  }
});
