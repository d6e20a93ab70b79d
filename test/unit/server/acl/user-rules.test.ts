import test from 'ava';
import * as fc from 'fast-check';
import { RULE_ERRORS } from '../../../../server/acl/selector-rules.js';
import { User } from '../../../../server/acl/user.js';
import { applyUserRule, mergeSelectors, withoutPassword } from '../../../../server/acl/user-rules.js';
import { catalogue, userOf } from './fixtures.js';
import { ruleLists } from './rule-lists.js';

test("a user's description round-trips through the rule parser", async (t) => {
  await fc.assert(
    fc.property(ruleLists, (rules) => {
      const described = userOf(...rules).describe();
      t.is(userOf(...described.split(' ')).describe(), described);
    }),
    { numRuns: 200 },
  );
});

test('a user rebuilt from its description has the same permissions', async (t) => {
  await fc.assert(
    fc.property(ruleLists, (rules) => {
      const user = userOf(...rules);
      const rebuilt = userOf(...user.describe().split(' '));
      for (const command of catalogue.all) {
        if (rebuilt.root.commands.allows(command) !== user.root.commands.allows(command))
          t.fail(`${command.fullName}: ${rules.join(' ')}`);
      }
      t.deepEqual(
        [rebuilt.selectors.length, rebuilt.root.keyPatterns.length],
        [user.selectors.length, user.root.keyPatterns.length],
      );
    }),
    { numRuns: 100 },
  );
});

test('arbitrary rules never throw, and invalid ones return a known error', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: 'binary-ascii', maxLength: 12 })), (words) => {
      const user = new User('u', catalogue, false);
      const merged = mergeSelectors(words);
      if ('unmatchedAt' in merged) {
        t.is(words[merged.unmatchedAt]?.charAt(0), '(');
        return;
      }
      for (const rule of merged.rules) {
        const error = applyUserRule(user, rule, false);
        t.true(error === undefined || error in RULE_ERRORS);
      }
      t.regex(user.describe(), /^(?:on|off) /);
    }),
    { numRuns: 500 },
  );
});

test('mergeSelectors joins parenthesised arguments and reports an unclosed parenthesis', (t) => {
  t.deepEqual(mergeSelectors(['on', '(+get', '~a)', '(~b)', '+set']), { rules: ['on', '(+get ~a)', '(~b)', '+set'] });
  t.deepEqual(mergeSelectors(['on', '(+get', '~a']), { unmatchedAt: 1 });
});

test('a copy of a user can be changed without changing the user', (t) => {
  const user = userOf('on', '>p', '+get', '+select|0', '~a', '(+set ~b)');
  const before = user.describe();
  const copy = user.copy();
  for (const rule of ['off', '>q', '+@all', '-get', '+select|1', '~c', '&d', '(+mget)'])
    applyUserRule(copy, rule, false);
  t.is(user.describe(), before);
  t.not(copy.describe(), before);
});

test('a user is unrestricted only with full access and no permission ever revoked', (t) => {
  t.true(userOf('+@all', '~*', '&*').isUnrestricted);
  t.false(userOf('+@all', '~*', '&*', '-get', '+get').isUnrestricted);
  t.false(userOf('+@all', '~*').isUnrestricted);
  t.false(userOf('+@all', '&*', '~a').isUnrestricted);
});

test('password rules are redacted for logging', (t) => {
  t.deepEqual(['>secret', '<secret', '#ab', '!ab', '+get'].map(withoutPassword), ['>', '<', '#', '!', '+get']);
});
