import type { ExecutionContext } from 'ava';

/** Awaits pipelined commands and compares each reply with its expected value. */
export async function assertReplies(
  t: ExecutionContext,
  commands: readonly (readonly [reply: Promise<unknown>, expected: unknown])[],
): Promise<void> {
  const replies = await Promise.all(commands.map(([reply]) => reply));
  t.deepEqual(
    replies,
    commands.map(([, expected]) => expected),
  );
}
