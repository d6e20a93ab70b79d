import { CASE_KEYS, type Step } from './case.js';
import { wordsOf } from './request.js';

/** Cases write to these databases. */
const DATABASES = [1, 0];
const WORDS = new Map(CASE_KEYS.map((word) => [wordsOf(word)[0]?.toString('latin1'), word]));

/**
 * Keeps track of which of the `CASE_KEYS` may exist: those that a step has named since they were last removed. Removing
 * all of them before each of thousands of cases would take longer than the cases.
 */
export class UsedKeys {
  /** Initially, any of the keys may exist. */
  readonly #words = new Set(CASE_KEYS);

  /** Called before each step. */
  add(step: Step): void {
    const line = lineOf(step);
    if (line === undefined) {
      this.addAll();
      return;
    }
    for (const argument of wordsOf(line)) {
      const word = WORDS.get(argument.toString('latin1'));
      if (word !== undefined) this.#words.add(word);
    }
  }

  /** Marks all keys as possibly existing. */
  addAll(): void {
    for (const word of CASE_KEYS) this.#words.add(word);
  }

  /** Returns commands that delete the tracked keys and leave database 0 selected. Resets the tracking. */
  removal(): string[] {
    if (this.#words.size === 0) return [];
    const removal = `DEL ${[...this.#words].join(' ')}`;
    this.#words.clear();
    return DATABASES.flatMap((database) => [`SELECT ${database}`, removal]);
  }
}

/** Returns a step's command line, or undefined for raw bytes, whose keys are unknown. */
function lineOf(step: Step): string | undefined {
  if (typeof step === 'string') return step;
  if ('last' in step) return step.last;
  return 'until' in step ? step.until : undefined;
}
