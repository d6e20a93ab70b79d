/** Generates random lists of valid ACL rules, for round-trip tests and comparisons with Redis. */
import * as fc from 'fast-check';
import { CORE_CATEGORIES } from '../../../../server/protocol/catalog/categories.js';
import { REDIS_NAMES } from '../../../../server/protocol/catalog/redis-commands.js';

/** The Redis commands that have subcommands. */
const CONTAINERS: ReadonlySet<string> = new Set(
  REDIS_NAMES.filter((name) => name.includes('|')).map((name) => name.slice(0, name.indexOf('|'))),
);
const PLAIN = REDIS_NAMES.filter((name) => !name.includes('|') && !CONTAINERS.has(name));

const sign = fc.constantFrom('+', '-');
const command = fc.tuple(sign, fc.constantFrom(...REDIS_NAMES)).map((parts) => parts.join(''));
const container = fc.tuple(sign, fc.constantFrom(...CONTAINERS)).map((parts) => parts.join(''));
/** The categories that exist in Redis 7.0. */
const SHARED_CATEGORIES = CORE_CATEGORIES.filter((name) => name !== 'array');
const category = fc.tuple(sign, fc.constantFrom('all', ...SHARED_CATEGORIES)).map((parts) => parts.join('@'));
const firstArgument = fc
  .tuple(fc.constantFrom(...PLAIN), fc.constantFrom('0', 'x', 'X', 'load'))
  .map(([name, argument]) => `+${name}|${argument}`);
const pattern = fc.constantFrom('a', 'a*', 'b?', '[c-e]x', '', 'key:{1}', 'z');
const key = fc.tuple(fc.constantFrom('~', '%R~', '%W~', '%RW~', '%r~'), pattern).map((parts) => parts.join(''));
const channel = pattern.map((text) => `&${text}`);

/** Rules that are valid inside a selector. Specific patterns precede the wildcards and resets that supersede them. */
const selectorRules = fc
  .tuple(
    fc.array(
      fc.oneof({ weight: 3, arbitrary: command }, container, { weight: 2, arbitrary: category }, firstArgument),
      { maxLength: 8 },
    ),
    fc.array(fc.oneof(key, channel), { maxLength: 4 }),
    fc.subarray(['~*', '&*', 'resetkeys', 'resetchannels']),
  )
  .map((lists) => lists.flat());

const password = fc.constantFrom('>one', '>two', '>three', 'nopass', 'resetpass', `#${'ab'.repeat(32)}`);
const flag = fc.constantFrom('on', 'off', 'sanitize-payload', 'skip-sanitize-payload');
const selector = selectorRules.map((rules) => `(${rules.join(' ')})`);

/** A user's rules, as arguments for `ACL SETUSER`. */
export const ruleLists: fc.Arbitrary<string[]> = fc
  .tuple(
    fc.array(fc.oneof(flag, password), { maxLength: 4 }),
    selectorRules,
    fc.array(selector, { maxLength: 2 }),
    fc.subarray(['reset', 'clearselectors', 'on'], { maxLength: 1 }),
    selectorRules.map((rules) => ['resetkeys', 'resetchannels', ...rules]),
  )
  .map((lists) => lists.flat());
