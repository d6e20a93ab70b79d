/**
 * A module loader hook that adds a counter to each loop and arrow function of the compiled product, and to each copy
 * or search of a whole array, map or set. It relies on the compiler's layout of one statement per line.
 */
import type { LoadHookSync } from 'node:module';

const PRODUCT = /\/dist\/((?:server|cluster)\/.*\.js)$/;
/** These loop over the bytes of one name or number. Their callers' lines say more. */
const BYTE_LOOPS = /\/(?:words|short-bytes|sip-hash|key-hash|reply-buffer)\.js$/;
/** It holds at most 1,024 elements, and searches them natively, much as Redis searches a listpack. */
const SHORT_LIST = 'element-list.js';
const LOOP = /^\s*(?:\w+: )?(?:(?:for|while) .*\)|do) \{$/;
const LOOP_WITHOUT_BLOCK = /^\s*(?:for|while) .*\)$/;
/** If its body begins by reading a character, it goes through the bytes of one name. */
const LOOP_BY_INDEX = /^\s*for \(let /;
const ARROW = /\) => (\{)?/g;
const COPY = /(\[\.\.\.|Array\.from\(|new (?:Set|Map)\()([\w.#]+(?:\(\))?)(?=[,)\]])/g;
const SEARCH = /(?<![\w.#$/])[a-z][\w.#]*(?=\.(?:(?:indexOf|lastIndexOf|includes)\(|(?:map|flatMap|filter)\(\w+\)))/g;

export const load: LoadHookSync = (url, context, nextLoad) => {
  const loaded = nextLoad(url, context);
  const path = PRODUCT.exec(url)?.[1];
  if (path === undefined || BYTE_LOOPS.test(path) || loaded.source === undefined) return loaded;
  return { ...loaded, source: withCounters(path, Buffer.from(loaded.source as Uint8Array).toString()) };
};

function withCounters(path: string, source: string): string {
  const countedLines: number[] = [];
  const lines = source.split('\n').map((line, at, all) => {
    const site = countedLines.length;
    const step = `++$steps[${site}]`;
    let counted = line
      .replaceAll(ARROW, (_, block) => (block ? `) => { ${step};` : `) => ${step} < 0 ? 0 : `))
      .replaceAll(COPY, (_, start, items) => `${start}$copied($steps, ${site}, ${items})`)
      .replaceAll(SEARCH, (items) => (path.endsWith(SHORT_LIST) ? items : `$searched($steps, ${site}, ${items})`));
    const isOverName = LOOP_BY_INDEX.test(line) && all[at + 1].includes('.charCodeAt(');
    if (isOverName) return line;
    if (LOOP.test(line)) counted += ` ${step};`;
    else if (LOOP_WITHOUT_BLOCK.test(line)) counted += ` if (${step} < 0); else`;
    if (counted !== line) countedLines.push(at + 1);
    return counted;
  });
  const counter = new URL('step-counter.js', import.meta.url);
  const imports = `import { countersOf as $countersOf, copied as $copied, searched as $searched } from '${counter}';`;
  return `${imports} const $steps = $countersOf('${path}', [${countedLines}]); ${lines.join('\n')}`;
}
