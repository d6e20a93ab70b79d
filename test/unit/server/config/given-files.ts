import { basename, dirname, relative } from 'node:path';
import type { ConfigFiles } from '../../../../server/config/config-files.js';
import { bytesOf } from '../../../../server/config/text-lines.js';

/** Files that are there without a disk: contents by name, relative to the folder where the program was started. */
export function givenFiles(contents: Readonly<Record<string, string | Buffer>>): ConfigFiles {
  const names = Object.keys(contents);
  return {
    read: (path) => {
      const content = contents[relative('', path)];
      if (content === undefined) throw new Error('no such file');
      return typeof content === 'string' ? bytesOf(content) : content.toString('latin1');
    },
    exists: (path) => names.includes(relative('', path)),
    list: (folder) =>
      names.filter((name) => dirname(`./${name}`) === `./${relative('', folder)}`).map((name) => basename(name)),
  };
}
