import { isAbsolute, join } from 'node:path';
import { type ConfigFiles, isOutside, isPattern, matchingFiles, readNamedFile } from './config-files.js';
import { ConfigError, type GivenOption, readConfigLines } from './config-lines.js';
import { decodeUtf8 } from './text-lines.js';

/** Maximum `include` nesting, as in Redis. */
const DEPTH_MAX = 16;

/** Reads configuration files. The lines of an included file replace its `include` line. */
export class IncludedLines {
  readonly #files: ConfigFiles;
  /** As in Redis, a `dir` line applies to relative paths on later lines. */
  #dir = '';

  constructor(files: ConfigFiles) {
    this.#files = files;
  }

  /** Parses a file's content and expands its includes. Throws ConfigError. */
  of(content: string, fileName: string, depth = 0): GivenOption[] {
    return this.expand(readConfigLines(content, fileName), depth);
  }

  /** Replaces each `include` with the options of its files. Throws ConfigError. */
  expand(options: readonly GivenOption[], depth = 0): GivenOption[] {
    return options.flatMap((option) => {
      if (option.name === 'dir') this.#dir = decodeUtf8(option.words[0] ?? '');
      if (option.name !== 'include') return [option];
      if (option.words.length === 0) throw new ConfigError(`option 'include' (${option.source}) has no value`);
      if (depth === DEPTH_MAX) throw new ConfigError(`files include each other too deeply (${option.source})`);
      return this.#filesOf(option).flatMap((path) => {
        const text = readNamedFile(this.#files, path, `the file that ${option.source} includes,`);
        return this.of(text, path, depth + 1);
      });
    });
  }

  /** Resolves an `include` to paths. As in Redis, a pattern that matches nothing is not an error. */
  #filesOf({ words }: GivenOption): string[] {
    return words.map(decodeUtf8).flatMap((name) => {
      const inDir = this.#dir === '' || isAbsolute(name) ? name : join(this.#dir, name);
      if (!isPattern(name)) return [isOutside(this.#files, this.#dir, name) ? name : inDir];
      const found = matchingFiles(this.#files, inDir);
      return found.length > 0 ? found : matchingFiles(this.#files, name);
    });
  }
}
