import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';

const readNotices = () => readFileSync('dist/program/THIRD-PARTY-NOTICES.txt', 'utf8');

function textsIn(dir: string, pattern: RegExp): string[] {
  return readdirSync(dir)
    .filter((name) => pattern.test(name))
    .map((name) => readFileSync(join(dir, name), 'utf8').trim());
}

test('the notices have the licence of every package in the bundle, the console and the Lua interpreter', (t) => {
  const notices = readNotices();
  const comments = textsIn('dist/program', /\.js$/)
    .join('\n')
    .matchAll(/^\/\/ (\S*node_modules\/(?:@[^/]+\/)?[^/]+)/gm);
  const bundled = new Set(Array.from(comments, ([, dir]) => dir));
  t.true(bundled.size > 0);
  for (const dir of [...bundled, 'node_modules/preact', 'node_modules/uplot', 'node_modules/wasmoon-lua5.1']) {
    t.true(notices.includes(`=\n${dir.split('node_modules/').at(-1)} `), dir);
    for (const text of textsIn(dir, /^licen[cs]e/i)) t.true(notices.includes(text), dir);
  }
});

test('the notices cover the native library and inlined code, with the full text of their licences', (t) => {
  const notices = readNotices();
  t.true(notices.includes(`@harperfast/rocksdb-js-${process.platform}-${process.arch}`));
  const inlined: Record<string, { name: string }[]> = JSON.parse(
    readFileSync('scripts/setup/licenses/inlined.json', 'utf8'),
  );
  for (const [owner, parts] of Object.entries(inlined)) {
    for (const { name } of parts) t.true(notices.includes(`${name}, in ${owner}`), name);
  }
  for (const text of textsIn('scripts/setup/licenses', /\.txt$/)) t.true(notices.includes(text));
});

test('a package without a licence file gets the standard text, or fails the build if there is none', async (t) => {
  const { noticesOf } = await import(pathToFileURL('scripts/setup/notices.mjs').href);
  const root = mkdtempSync(join(tmpdir(), 'cartwheel-notices-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const dir = join(root, 'node_modules/outer/node_modules/bare');
  mkdirSync(dir, { recursive: true });
  const noticesWith = (license: string): string => {
    writeFileSync(
      join(dir, 'package.json'),
      JSON.stringify({ name: 'bare', version: '1.0.0', author: 'Ada', license }),
    );
    return noticesOf([join(dir, 'lib/index.js')]);
  };
  t.regex(noticesWith('MIT'), /bare 1\.0\.0.*Ada.*Permission is hereby granted/s);
  t.throws(() => noticesWith('UNLICENSED'), { message: /bare 1\.0\.0 has no licence file/ });
});
