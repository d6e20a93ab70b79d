import { basename, dirname, relative } from 'node:path';
import type { ConfigFiles } from '../../../../server/config/config-files.js';
import { bytesOf } from '../../../../server/config/text-lines.js';

/** Returns an in-memory file system. `contents` is keyed by path, relative to the working directory. */
export function fakeFiles(contents: Readonly<Record<string, string | Buffer>>): ConfigFiles {
  const names = Object.keys(contents);
  return {
    read: (path) => {
      const content = contents[relative('', path)];
      if (content === undefined) throw new Error('no such file');
      return typeof content === 'string' ? bytesOf(content) : content.toString('latin1');
    },
    exists: (path) => names.includes(relative('', path)),
    list: (dir) =>
      names.filter((name) => dirname(`./${name}`) === `./${relative('', dir)}`).map((name) => basename(name)),
  };
}
