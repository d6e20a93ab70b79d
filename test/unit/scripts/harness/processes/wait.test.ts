import test from 'ava';
import { DeadlineError, waitUntil, within } from '../../../../../scripts/harness/processes/wait.js';

test('waitUntil polls until the condition holds, even after it throws', async (t) => {
  let polls = 0;
  await waitUntil('three polls', 5000, () => {
    polls += 1;
    if (polls === 1) throw new Error('not yet');
    return polls === 3 || 'too few';
  });
  t.is(polls, 3);
});

test('a waitUntil timeout reports the description and the last status', async (t) => {
  await t.throwsAsync(
    waitUntil('the sky falls', 10, () => 'it hangs'),
    { instanceOf: DeadlineError, message: 'the sky falls: not within 10 ms; it hangs' },
  );
});

test('within returns undefined on timeout', async (t) => {
  t.is(await within(Promise.resolve(1), 5000), 1);
  t.is(await within(new Promise<number>(() => {}), 10), undefined);
});
