/**
 * The check that keeps data types out of shared code. A type's own code is its folder in `server/types/`, and the file
 * of the same name in `cluster/types/`. What to look for comes from the tables, so a new type needs no change here.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildSync } from 'esbuild';
import { TYPE_USERS } from './type-users.mjs';

const MODULE_TABLE = 'server/types/table.ts';
const TABLES = ['cluster/types/table.ts', MODULE_TABLE, 'server/commands/table.ts'];
/** A title that shared code also needs for a data format. */
const FORMATS = ['JSON'];

const IMPORT = /(?:from |import ?\(?)'(\.[^']+)'/g;
/** Comments come first, so that an apostrophe in one starts no string. */
const COMMENT_OR_STRING = /\/\/.*|\/\*[\s\S]*?\*\/|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`/g;

/** Returns the product's source files, by their path from `root`. */
function readSources(root) {
  const paths = ['cluster', 'server'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.(tsx?|lua)$/.test(file))
      .map((file) => `${folder}/${file.replaceAll(sep, '/')}`),
  );
  return new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]));
}

/** Returns each `TypeModule` with its `folder`. It compiles them, because `npm run check` does not build. */
async function loadTypes(root) {
  const table = readFileSync(join(root, MODULE_TABLE), 'utf8');
  const folders = Array.from(table.matchAll(/from '\.\/([^/']+)\/type\.js'/g), ([, folder]) => folder);
  const entry = folders.map((folder) => `export * as '${folder}' from './${folder}/type.js';`);
  const outfile = join(root, 'node_modules', '.cache', `type-modules-${process.pid}.mjs`);
  buildSync({
    stdin: { contents: entry.join('\n'), resolveDir: join(root, 'server', 'types') },
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    outfile,
  });
  const loaded = await import(pathToFileURL(outfile).href).finally(() => rmSync(outfile));
  return folders.map((folder) => ({ folder, ...Object.values(loaded[folder]).find((each) => each.family) }));
}

/** Returns one line for each place where shared code knows a type, and for each outdated entry of `TYPE_USERS`. */
function violationsIn(sources, types) {
  return types.flatMap((type) => {
    const isOwn = (path) => belongsTo(type, path);
    const shared = [...sources].filter(([path]) => !isOwn(path) && !TABLES.includes(path));
    const importers = shared.filter(([path, text]) => importsOf(path, text).some(isOwn)).map(([path]) => path);
    const allowed = TYPE_USERS[type.folder] ?? [];
    const findName = nameFinder(type);
    // The types of one module all have to name it.
    const relatives = types.filter(({ redisModule }) => redisModule?.name === type.redisModule?.name);
    return [
      ...importers
        .filter((path) => !allowed.some((start) => path.startsWith(start)))
        .map((path) => `${path} imports from the type ${type.folder}`),
      ...allowed
        .filter((start) => !importers.some((path) => path.startsWith(start)))
        .map((start) => `${start} no longer imports from the type ${type.folder}: remove it from type-users.mjs`),
      ...shared.flatMap(([path, text]) => {
        const name = findName(
          text,
          relatives.some((relative) => belongsTo(relative, path)),
        );
        return name === undefined ? [] : `${path} names the type ${type.folder}: ${name}`;
      }),
    ];
  });
}

function belongsTo({ folder }, path) {
  return path.startsWith(`server/types/${folder}/`) || path.startsWith(`cluster/types/${folder}.`);
}

function importsOf(path, text) {
  return Array.from(text.matchAll(IMPORT), ([, target]) => posix.join(posix.dirname(path), target));
}

/** The names of Redis's core types, such as `set` and `list`, are ordinary words, so only imports reveal those. */
function nameFinder({ folder, name, family, redisModule }) {
  if (redisModule === undefined) return () => undefined;
  const word = redisModule.prefix.slice(0, -1);
  const upper = word.toUpperCase();
  // The type's name, a command in upper case, or its prefix in a regular expression, alone or among alternatives.
  const anywhere = new RegExp(
    `${name}|\\b${upper}\\.(?:[A-Z]{2,}\\b|\\*)|\\b(?:${word}|${upper})(?:(?:\\|\\w+)*\\))?(?:\\\\\\.|\\[\\.\\])`,
  );
  const words = `(?:${word}|${family.group}|${folder})`;
  // The prefix, but not in a file name, an expression or a sentence; an ACL category; a bare name; the title.
  const inStrings = [
    `(?<![\\w/.{-])${word}\\.(?!(?:js|md)\\b)`,
    `^.${upper}\\.`,
    `@${words}\\b`,
    ...(FORMATS.includes(family.title) ? [] : [`^.${words}.$`, family.title.replace(/e?s$/, '')]),
  ];
  const inString = new RegExp(inStrings.join('|'));
  return (text, mayNameModule) =>
    anywhere.exec(text)?.[0] ??
    stringsIn(text).find((string) =>
      string.slice(1, -1) === redisModule.name ? !mayNameModule : inString.test(string),
    );
}

function stringsIn(text) {
  return (text.match(COMMENT_OR_STRING) ?? []).filter((token) => !token.startsWith('/'));
}

const violations = violationsIn(readSources('.'), await loadTypes('.'));
for (const line of violations) console.error(line);
if (violations.length > 0) console.error('Shared code must ask the tables: see server/types/README.md.');
process.exitCode = violations.length === 0 ? 0 : 1;
