/**
 * For the bundler. V8 assumes that a module's imports, functions and `var`s may change, so optimised code loads and
 * checks them at every use. Within a function it sees that they never do, and treats them as constants.
 */

const IMPORT = /^import (?:(\{[^}]*\}|\* as [\w$]+|[\w$]+) from )?["'][^"']+["'];/gm;
const EXPORT = /^export (\{[^}]*\});$/m;
const TOP_LEVEL_AWAIT = /^(?:var .* = )?await /m;

/** Moves the code of one of esbuild's chunks into a function. Line numbers stay the same, for the source map. */
export function inConstantScope(chunk) {
  const [statement, list] = EXPORT.exec(chunk) ?? [];
  // Entry points export nothing.
  if (statement === undefined) return chunk;
  const exported = [...new Set(specifiers(list).map((names) => names[0]))];
  const assigned = exported.find((name) => chunk.includes(`  ${name} = `) && chunk.includes(`\nvar ${name};`));
  if (assigned !== undefined) throw new Error(`The export ${assigned} is a variable, which a bundle cannot share.`);
  const imports = [...chunk.matchAll(IMPORT)];
  const imported = imports.flatMap(([, clause = '']) => specifiers(clause).map((names) => names.at(-1)));
  const own = exported.filter((name) => !imported.includes(name));
  const head = imports.map(([text]) => text.replaceAll('\n', ' ')).join(' ');
  const body = chunk
    .replace(IMPORT, (text) => text.replace(/[^\n]/g, ''))
    .replace(EXPORT, () => `return { ${own} }; })(${imported}); ${statement}`);
  const opening = TOP_LEVEL_AWAIT.test(chunk) ? 'await (async function' : '(function';
  return `${head} const { ${own} } = ${opening} (${imported}) { ${body}`;
}

/** Parses an import or export clause: `{ a, b as c }` becomes `[['a'], ['b', 'c']]`. */
function specifiers(clause) {
  return (clause.match(/[\w$*]+(?: as [\w$]+)?/g) ?? []).map((specifier) => specifier.split(' as '));
}
