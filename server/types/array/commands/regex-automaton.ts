/**
 * Matches a regular expression against bytes by NFA simulation (Thompson, 1968), in at most states × bytes steps.
 * JavaScript's backtracking engine has no such bound.
 */

/** Lookup table indexed by byte value: 1 for members of the set. */
export type ByteSet = Uint8Array;

/** A zero-width assertion between two bytes. An argument is undefined at the start or end of the input. */
export type Assertion = (before: number | undefined, after: number | undefined) => boolean;

export type Regex =
  | { readonly kind: 'byte'; readonly set: ByteSet }
  | { readonly kind: 'assert'; readonly holds: Assertion }
  | { readonly kind: 'sequence' | 'choice'; readonly parts: readonly Regex[] }
  | { readonly kind: 'repeat'; readonly part: Regex; readonly min: number; readonly max: number };

/**
 * An NFA state. With a `set` it consumes one byte. Otherwise it is an epsilon transition, guarded by `holds` if
 * present.
 */
interface State {
  readonly set: ByteSet | undefined;
  readonly holds: Assertion | undefined;
  readonly next: State[];
  /** The last simulation round that visited this state. */
  round: number;
}

/** Returns an upper bound, at least 1, on the number of NFA states for `regex`. */
export function countStates(regex: Regex): number {
  if (regex.kind === 'byte' || regex.kind === 'assert') return 1;
  if (regex.kind !== 'repeat') return regex.parts.reduce((sum, part) => sum + countStates(part), 1);
  const { part, min, max } = regex;
  return max === 0 ? 1 : (countStates(part) + 1) * (Number.isFinite(max) ? max : Math.max(1, min));
}

function state(next: State[], set?: ByteSet, holds?: Assertion): State {
  return { set, holds, next, round: 0 };
}

/** Compiles `regex` into an NFA fragment that ends in `end`. Returns its start state. */
function compile(regex: Regex, end: State): State {
  switch (regex.kind) {
    case 'byte':
      return state([end], regex.set);
    case 'assert':
      return state([end], undefined, regex.holds);
    case 'sequence':
      return regex.parts.reduceRight((next, part) => compile(part, next), end);
    case 'choice':
      return state(regex.parts.map((part) => compile(part, end)));
    case 'repeat':
      return compileRepeat(regex.part, regex.min, regex.max, end);
  }
}

function compileRepeat(part: Regex, min: number, max: number, end: State): State {
  let [first, needed] = [end, min];
  if (Number.isFinite(max)) {
    for (let left = max - min; left > 0; left--) first = state([compile(part, first), end]);
  } else {
    const loop = state([end]);
    const once = compile(part, loop);
    loop.next.push(once);
    [first, needed] = min === 0 ? [loop, 0] : [once, min - 1];
  }
  for (; needed > 0; needed--) first = compile(part, first);
  return first;
}

export class Automaton {
  readonly #end = state([]);
  readonly #first: State;
  #round = 0;

  constructor(regex: Regex) {
    this.#first = compile(regex, this.#end);
  }

  /** Whether the expression matches anywhere in `bytes`. */
  matches(bytes: Uint8Array): boolean {
    let reached: State[] = [];
    let following: State[] = [];
    for (let at = 0; at <= bytes.length; at++) {
      const round = ++this.#round;
      const byte = at < bytes.length ? bytes[at] : undefined;
      reached.push(this.#first);
      for (let current = reached.pop(); current !== undefined; current = reached.pop()) {
        if (current === this.#end) return true;
        if (current.round === round) continue;
        current.round = round;
        if (current.set !== undefined) {
          if (byte !== undefined && current.set[byte] === 1) following.push(current.next[0]);
        } else if (current.holds?.(at > 0 ? bytes[at - 1] : undefined, byte) ?? true) {
          for (const next of current.next) reached.push(next);
        }
      }
      [reached, following] = [following, reached];
    }
    return false;
  }
}
