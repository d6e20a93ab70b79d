/** The examples of files in the documentation for users: each is taken as it stands there. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { readAclFile } from '../../../../server/acl/acl-file.js';
import { User } from '../../../../server/acl/user.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { catalogue } from '../../server/acl/fixtures.js';
import { givenFiles } from '../../server/config/given-files.js';

const DOCS = 'server/docs';
const SECRET = { '/etc/cartwheel/secret': 'a secret of this test' };

/** The blocks without a language, with the page where each stands. */
const examples = readdirSync(DOCS)
  .filter((name) => name.endsWith('.md'))
  .flatMap((page) =>
    [...readFileSync(join(DOCS, page), 'utf8').matchAll(/^```(\w*)\n(.*?)^```$/gms)].flatMap(
      ([, language, text = '']) => (language === '' ? [{ page, text }] : []),
    ),
  );

test('each file of options in the manual is taken', (t) => {
  const files = examples.filter(({ text }) => !text.startsWith('user '));
  t.true(files.length >= 4);
  for (const { page, text } of files) {
    const read = givenFiles({ 'a.conf': text });
    const withSecret = { ...read, read: (path: string) => SECRET[path as keyof typeof SECRET] ?? read.read(path) };
    t.notThrows(() => loadConfig({ argv: ['a.conf'], environment: {}, files: withSecret }), `${page}\n${text}`);
  }
});

test('each ACL file in the manual is taken', (t) => {
  const files = examples.filter(({ text }) => text.startsWith('user '));
  t.true(files.length >= 1);
  for (const { text } of files) {
    const content = text.replaceAll(/#[0-9a-f]+…/g, `#${'0'.repeat(64)}`);
    const create = (name: string): User => new User(name, catalogue, false);
    const users = readAclFile({ path: 'users.acl', content, allChannels: false, create });
    t.not(typeof users, 'string', String(users));
  }
});
