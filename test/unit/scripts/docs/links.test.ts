import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import test from 'ava';

const pages = ['README.md', ...['cluster', 'scripts', 'server', 'test'].flatMap(pagesIn)];

function pagesIn(dir: string): string[] {
  const files = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  return files.filter((file) => file.endsWith('.md')).map((file) => join(dir, file));
}

/** The anchors that GitHub gives the headings of a page. */
function anchorsOf(page: string): string[] {
  const headings =
    readFileSync(page, 'utf8')
      .replace(/```.*?```/gs, '')
      .match(/^#+ .*$/gm) ?? [];
  return headings.map((heading) =>
    heading
      .replace(/^#+ /, '')
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

test('every link in the documentation points to an existing file and heading', (t) => {
  for (const page of pages) {
    for (const [, target = ''] of readFileSync(page, 'utf8').matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^[a-z]+:/.test(target)) continue;
      const [file, anchor] = target.split('#');
      const path = file === '' || file === undefined ? page : normalize(join(dirname(page), file));
      t.true(existsSync(path), `${page} links to ${target}`);
      if (anchor !== undefined) t.true(anchorsOf(path).includes(anchor), `${page} links to ${target}`);
    }
  }
});
