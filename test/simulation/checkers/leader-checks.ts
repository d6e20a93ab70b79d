/**
 * Checks recorded operations that must be serialized. Every read-modify-write goes through the key's leader, so two
 * concurrent leaders show up as a lost write, a duplicated write, or a lock with two holders.
 */

/** `nothing`: the request failed without writing anything. `unknown`: it may have taken effect. */
export type Outcome = 'done' | 'nothing' | 'unknown';

export interface Operation {
  readonly kind: 'append' | 'increment';
  readonly key: string;
  /** The unique text that was appended. */
  readonly token: string;
  readonly by: string;
  readonly startUs: number;
  endUs: number;
  outcome: Outcome;
  /** The new string length or counter value. */
  reply: string;
}

/** The interval during which a client was certain that it held a lock. */
export interface LockHold {
  readonly key: string;
  readonly by: string;
  readonly fromUs: number;
  untilUs: number;
}

export const END_OF_TOKEN = ';';

/** Returns the violations. `final` has the final value of each key that exists. */
export function checkOperations(operations: readonly Operation[], final: ReadonlyMap<string, string>): string[] {
  return [...Map.groupBy(operations, ({ key }) => key)].flatMap(([key, ofKey]) => {
    const held = final.get(key) ?? '';
    return ofKey[0]?.kind === 'append' ? checkAppends(ofKey, held) : checkIncrements(key, ofKey, held);
  });
}

function checkAppends(appends: readonly Operation[], held: string): string[] {
  const ends = new Map<string, number[]>();
  let length = 0;
  for (const token of held.split(END_OF_TOKEN).slice(0, -1)) {
    length += token.length + 1;
    ends.set(`${token}${END_OF_TOKEN}`, [...(ends.get(`${token}${END_OF_TOKEN}`) ?? []), length]);
  }
  const found: string[] = [];
  for (const append of appends) {
    const [end, ...more] = ends.get(append.token) ?? [];
    if (more.length > 0) found.push(`twice: ${describe(append)}`);
    else if (end === undefined && append.outcome === 'done') found.push(`lost: ${describe(append)}`);
    else if (end !== undefined && append.outcome === 'nothing') found.push(`refused, but there: ${describe(append)}`);
    else if (append.outcome === 'done' && append.reply !== `${end}`) {
      found.push(`moved: ${describe(append)} returned ${append.reply}, but ends at ${end}`);
    }
  }
  return found;
}

/** Assumes that every increment adds 1. */
function checkIncrements(key: string, increments: readonly Operation[], held: string): string[] {
  const done = increments.filter(({ outcome }) => outcome === 'done');
  const unknown = increments.filter(({ outcome }) => outcome === 'unknown').length;
  const sum = Number(held);
  if (sum < done.length) return [`lost: ${key} is ${sum} after ${done.length} increments`];
  if (sum > done.length + unknown) {
    return [`twice: ${key} is ${sum} after ${done.length} increments, and ${unknown} that may have taken effect`];
  }
  const byReply = new Map<string, Operation>();
  return done.flatMap((increment) => {
    const other = byReply.get(increment.reply);
    byReply.set(increment.reply, increment);
    return other === undefined
      ? []
      : [`same number: ${describe(increment)} returned ${increment.reply}, as did an increment by ${other.by}`];
  });
}

/** Returns a violation for each time that two clients held the same lock at once. */
export function checkLocks(holds: readonly LockHold[]): string[] {
  const inOrder = holds.toSorted((one, other) => one.fromUs - other.fromUs);
  const last = new Map<string, LockHold>();
  const found: string[] = [];
  for (const hold of inOrder) {
    const before = last.get(hold.key);
    if (before !== undefined && before.untilUs > hold.fromUs) {
      found.push(`two holders: ${hold.by} took ${hold.key} at ${hold.fromUs} µs, and ${before.by} had it`);
    }
    if (before === undefined || before.untilUs < hold.untilUs) last.set(hold.key, hold);
  }
  return found;
}

function describe({ kind, token, key, by, startUs, endUs }: Operation): string {
  return `${kind} ${token} to ${key} by ${by} from ${startUs} to ${endUs} µs`;
}
