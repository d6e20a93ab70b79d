import { JsonError } from './json-error.js';
import { CHARS_MAX, CHARS_PER_STEP, STEPS_MIN, STEPS_PER_BYTE } from './limits.js';

const TOO_MUCH_WORK = 'ERR the path matches too many values, or needs too much work: make it more specific';

/** Bounds the work of one command. It counts steps, not time, so that every node gives the same reply. */
export class Budget {
  #left = STEPS_MIN;
  #chars = 0;

  /** `bytes` is the size of the document. */
  constructor(bytes: number) {
    this.extend(bytes);
  }

  /** Allows for the values that a command writes. */
  extend(bytes: number): void {
    this.#left += STEPS_PER_BYTE * bytes;
  }

  /** Throws `JsonError` once the budget is used up. */
  spend(steps: number, chars = 0): void {
    this.#left -= steps + chars / CHARS_PER_STEP;
    this.#chars += chars;
    if (this.#left < 0 || this.#chars > CHARS_MAX) throw new JsonError(TOO_MUCH_WORK);
  }
}
