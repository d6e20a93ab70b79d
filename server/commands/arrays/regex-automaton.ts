/**
 * Looks for a regular expression in bytes. It follows all ways through the expression at once (Thompson, 1968), so no expression takes more
 * than states × bytes steps. Those of JavaScript can take for ever.
 */

/** 1 for each byte that is in it. */
export type ByteSet = Uint8Array;

/** Whether something holds between two bytes. Undefined ones are outside of the text. */
export type Assertion = (before: number | undefined, behind: number | undefined) => boolean;

export type Regex =
  | { readonly kind: 'byte'; readonly set: ByteSet }
  | { readonly kind: 'assert'; readonly holds: Assertion }
  | { readonly kind: 'sequence' | 'choice'; readonly parts: readonly Regex[] }
  | { readonly kind: 'repeat'; readonly part: Regex; readonly min: number; readonly max: number };

/** With a `set` it takes one byte. Otherwise it leads on at once, if it `holds`. */
interface State {
  readonly set: ByteSet | undefined;
  readonly holds: Assertion | undefined;
  readonly next: State[];
  /** The last round that has reached it. */
  round: number;
}

/** At most so many states has its automaton, and at least one. */
export function statesOf(regex: Regex): number {
  if (regex.kind === 'byte' || regex.kind === 'assert') return 1;
  if (regex.kind !== 'repeat') return regex.parts.reduce((sum, part) => sum + statesOf(part), 1);
  const { part, min, max } = regex;
  return max === 0 ? 1 : (statesOf(part) + 1) * (Number.isFinite(max) ? max : Math.max(1, min));
}

function state(next: State[], set?: ByteSet, holds?: Assertion): State {
  return { set, holds, next, round: 0 };
}

/** The first state of `regex`, from which all ways lead to `end`. */
function built(regex: Regex, end: State): State {
  switch (regex.kind) {
    case 'byte':
      return state([end], regex.set);
    case 'assert':
      return state([end], undefined, regex.holds);
    case 'sequence':
      return regex.parts.reduceRight((next, part) => built(part, next), end);
    case 'choice':
      return state(regex.parts.map((part) => built(part, end)));
    case 'repeat':
      return repeated(regex.part, regex.min, regex.max, end);
  }
}

function repeated(part: Regex, min: number, max: number, end: State): State {
  let [first, needed] = [end, min];
  if (Number.isFinite(max)) {
    for (let left = max - min; left > 0; left--) first = state([built(part, first), end]);
  } else {
    const again = state([end]);
    const once = built(part, again);
    again.next.push(once);
    [first, needed] = min === 0 ? [again, 0] : [once, min - 1];
  }
  for (; needed > 0; needed--) first = built(part, first);
  return first;
}

export class Automaton {
  readonly #end = state([]);
  readonly #first: State;
  #round = 0;

  constructor(regex: Regex) {
    this.#first = built(regex, this.#end);
  }

  /** Whether any part of the bytes fits. */
  finds(bytes: Uint8Array): boolean {
    let reached: State[] = [];
    let following: State[] = [];
    for (let at = 0; at <= bytes.length; at++) {
      const round = ++this.#round;
      const byte = at < bytes.length ? bytes[at] : undefined;
      reached.push(this.#first);
      for (let one = reached.pop(); one !== undefined; one = reached.pop()) {
        if (one === this.#end) return true;
        if (one.round === round) continue;
        one.round = round;
        if (one.set !== undefined) {
          if (byte !== undefined && one.set[byte] === 1) following.push(one.next[0]);
        } else if (one.holds?.(at > 0 ? bytes[at - 1] : undefined, byte) ?? true) {
          for (const next of one.next) reached.push(next);
        }
      }
      [reached, following] = [following, reached];
    }
    return false;
  }
}
