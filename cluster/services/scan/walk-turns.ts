import type { Timers } from '../../ports/timers.js';
import { WALK_KEYS_A_TURN, WALK_KEYS_AT_ONCE, WALK_KEYS_LEAST } from './limits.js';

interface Waiting {
  readonly keys: number;
  readonly begin: () => void;
}

/**
 * Limits when the steps of all walks begin. Each step reads many keys in one go, so only some may begin in a turn of
 * the event loop, and only some may be under way. Others wait, first come, first served.
 */
export class WalkTurns {
  #waiting: Waiting[] = [];
  /** Keys for the steps of this turn, and for all steps that have not ended. */
  #ofTurn = 0;
  #underWay = 0;
  #isDue = false;

  constructor(private readonly timers: Timers) {}

  /** Runs `job`, a step that should return `count` keys: now, or in a later turn. `job` must not reject. */
  async take<T>(count: number, job: () => Promise<T>): Promise<T> {
    const keys = Math.max(WALK_KEYS_LEAST, count);
    if (this.#waiting.length === 0 && this.#hasRoom(keys)) this.#begun(keys);
    else {
      await new Promise<void>((begin) => {
        this.#waiting.push({ keys, begin });
      });
    }
    const result = await job();
    this.#underWay -= keys;
    this.#callLater();
    return result;
  }

  /** A step that needs more than there is room for runs alone. */
  #hasRoom(keys: number): boolean {
    const isInTurn = this.#ofTurn === 0 || this.#ofTurn + keys <= WALK_KEYS_A_TURN;
    return isInTurn && (this.#underWay === 0 || this.#underWay + keys <= WALK_KEYS_AT_ONCE);
  }

  #begun(keys: number): void {
    this.#ofTurn += keys;
    this.#underWay += keys;
    this.#callLater();
  }

  #callLater(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.timers.endOfTurn(this.#nextTurn);
  }

  readonly #nextTurn = (): void => {
    this.#isDue = false;
    this.#ofTurn = 0;
    let at = 0;
    for (; at < this.#waiting.length; at++) {
      const next = this.#waiting[at];
      if (next === undefined || !this.#hasRoom(next.keys)) break;
      this.#begun(next.keys);
      next.begin();
    }
    this.#waiting.splice(0, at);
  };
}
