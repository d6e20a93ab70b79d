/** Publishes one client's events in request order, as a single server would, although its requests finish in any order. */
export class EventOrder {
  readonly #turns: { publish: (() => void) | undefined }[] = [];

  /** Reserves the next position. Call the result exactly once; its argument runs after those of all earlier positions. */
  reserve(): (publish: () => void) => void {
    const turns = this.#turns;
    const turn: (typeof turns)[number] = { publish: undefined };
    turns.push(turn);
    return (publish) => {
      turn.publish = publish;
      while (turns[0]?.publish !== undefined) turns.shift()?.publish?.();
    };
  }
}
