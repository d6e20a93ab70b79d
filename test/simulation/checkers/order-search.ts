/**
 * Searches for a sequential order that explains a short concurrent history. Like Porcupine, it backtracks, and visits
 * each combination of placed operations and state once (Lowe, "Testing for linearizability", 2017).
 */

const VISITS_MAX = 2_000_000;

export interface Specification<State, Op> {
  readonly initial: State;
  /** Returns the possible next states, or none if the reply would differ. Only a pure read may return `state` itself. */
  apply(state: State, op: Op): readonly State[];
  /** Equal only for equal states. */
  fingerprint(state: State): string;
  mustPrecede(first: Op, second: Op): boolean;
  /** Whether a valid order stays valid if `op`, which leads from `state` to `next`, moves to its front. */
  isBestFirst?(state: State, op: Op, next: State): boolean;
}

export interface Order<State, Op> {
  readonly isComplete: boolean;
  /** The longest valid order, and the state after it. */
  readonly ops: readonly Op[];
  readonly state: State;
}

/** Tries the operations in the given order first. Throws if the history is too concurrent to decide. */
export function findOrder<State, Op>(ops: readonly Op[], specification: Specification<State, Op>): Order<State, Op> {
  const { initial, apply, fingerprint, mustPrecede, isBestFirst } = specification;
  const bits = ops.map((_, at) => 1n << BigInt(at));
  const predecessors = ops.map((op) =>
    ops.reduce((set, other, at) => (other !== op && mustPrecede(other, op) ? set | bits[at] : set), 0n),
  );
  const visited = new Set<string>();
  const path: Op[] = [];
  let longest = { ops: [...path], state: initial };

  const extend = (placed: bigint, state: State): boolean => {
    if (path.length > longest.ops.length) longest = { ops: [...path], state };
    if (path.length === ops.length) return true;
    const name = `${placed} ${fingerprint(state)}`;
    if (visited.has(name)) return false;
    if (visited.add(name).size > VISITS_MAX) throw new RangeError(`${ops.length} operations have too many orders`);
    const moves = ops.flatMap((op, at) => {
      const isReady = (placed & bits[at]) === 0n && (placed & predecessors[at]) === predecessors[at];
      return isReady ? apply(state, op).map((next) => ({ at, next })) : [];
    });
    // Nothing is gained by postponing a read that fits.
    const best = moves.find(({ at, next }) => next === state || isBestFirst?.(state, ops[at], next));
    return (best ? [best] : moves).some(({ at, next }) => {
      path.push(ops[at]);
      const isFound = extend(placed | bits[at], next);
      path.pop();
      return isFound;
    });
  };
  const isComplete = extend(0n, initial);
  return { isComplete, ...longest };
}
