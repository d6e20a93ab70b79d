/** Checks that the example files in the manual load exactly as printed. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { readAclFile } from '../../../../server/acl/acl-file.js';
import { User } from '../../../../server/acl/user.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { catalogue } from '../../server/acl/fixtures.js';
import { fakeFiles } from '../../server/config/fake-files.js';

const DOCS = 'server/docs';
const SECRET = { '/etc/cartwheel/secret': 'a secret of this test' };

/** The code blocks that have no language tag, each with its page. */
const examples = readdirSync(DOCS)
  .filter((name) => name.endsWith('.md'))
  .flatMap((page) =>
    [...readFileSync(join(DOCS, page), 'utf8').matchAll(/^```(\w*)\n(.*?)^```$/gms)].flatMap(
      ([, language, text = '']) => (language === '' ? [{ page, text }] : []),
    ),
  );

test('every example config file in the manual loads', (t) => {
  const files = examples.filter(({ text }) => !text.startsWith('user '));
  t.true(files.length >= 4);
  for (const { page, text } of files) {
    const read = fakeFiles({ 'a.conf': text });
    const withSecret = { ...read, read: (path: string) => SECRET[path as keyof typeof SECRET] ?? read.read(path) };
    t.notThrows(() => loadConfig({ argv: ['a.conf'], environment: {}, files: withSecret }), `${page}\n${text}`);
  }
});

test('every example ACL file in the manual loads', (t) => {
  const files = examples.filter(({ text }) => text.startsWith('user '));
  t.true(files.length >= 1);
  for (const { text } of files) {
    const content = text.replaceAll(/#[0-9a-f]+…/g, `#${'0'.repeat(64)}`);
    const create = (name: string): User => new User(name, catalogue, false);
    const users = readAclFile({ path: 'users.acl', content, allChannels: false, create });
    t.not(typeof users, 'string', String(users));
  }
});
