/** Removes one of the six rules from the product. The rules are functions, which only a module hook can replace. */
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';

export const MUTATIONS = [
  {
    rule: 1,
    bug: 'a removal leaves no marker',
    file: 'merging/subtotals.js',
    from: 'else if (isSubtotal(entry))',
    to: 'else if (false)',
  },
  {
    rule: 2,
    bug: 'an assignment discards concurrent increments',
    file: 'merging/element-entries.js',
    from: 'subtotals.length === 0',
    to: 'true',
  },
  { rule: 3, bug: 'a set TTL has no priority', file: 'merging/lifetime.js', from: 'b.rank - a.rank', to: '0' },
  { rule: 4, bug: 'nothing renews a TTL', file: 'merging/lifetime.js', from: 'renews(other, ttl)', to: 'false' },
  {
    rule: 5,
    bug: 'an unchanged value is not written',
    file: 'executor/slot.js',
    from: 'get rewritesUnchanged() {',
    to: 'get rewritesUnchanged() { return false;',
  },
  { rule: 6, bug: 'the oldest origin wins', file: 'merging/fold.js', from: '(a.dot, b.dot)', to: '(b.dot, a.dot)' },
] as const;

/** Applies to the modules that are imported afterwards. */
export function mutate({ file, from, to }: (typeof MUTATIONS)[number]): void {
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      if (!url.endsWith(`/${file}`)) return loaded;
      const source = String(loaded.source);
      assert(source.includes(from), `${file} no longer has ${from}`);
      return { ...loaded, source: source.replace(from, to) };
    },
  });
}
