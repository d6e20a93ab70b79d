/** Finds a plain `SET` that took effect twice: its value was seen, then replaced, and then seen again. */
import { describe, type Operation } from './operation.js';

/** The commands that reply with the value of their key. */
function hasSeen({ commands, replies }: Operation, key: string, value: string): boolean {
  return commands.some(([, each], at) => each === key && replies?.[at] === value);
}

/** Whether the operation was acknowledged, and left the key deleted or with a new value. */
function hasReplaced({ commands, replies }: Operation, key: string): boolean {
  return commands.some(([name, each], at) => {
    const reply = replies?.[at];
    return each === key && ['SET', 'GETDEL'].includes(name) && typeof reply === 'string' && !reply.startsWith('-');
  });
}

/**
 * Every `SET` must write a new value. A plain read may be stale while a node is down, so only a write or a transaction
 * proves that a value is back.
 */
export function findRepeatedSet(history: readonly Operation[]): string | undefined {
  for (const set of history) {
    const [name, key, value, ...options] = set.commands[0];
    if (set.form !== 'command' || name !== 'SET' || options.length > 0) continue;
    const witnesses = history.filter((op) => hasSeen(op, key, value));
    const isAfterSight = (op: Operation): boolean => witnesses.some((seen) => seen === op || seen.endedUs <= op.sentUs);
    for (const write of history.filter((op) => op !== set && hasReplaced(op, key) && isAfterSight(op))) {
      const again = witnesses.find(
        (op) => op.sentUs >= write.endedUs && (op.form !== 'command' || op.commands[0][0] !== 'GET'),
      );
      if (again === undefined) continue;
      const ops = new Set([set, witnesses[0], write, again]);
      return ['SET took effect twice:', ...[...ops].map((op) => `  ${describe(op)}`)].join('\n    ');
    }
  }
  return undefined;
}
