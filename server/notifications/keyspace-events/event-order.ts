interface Position {
  publish: (() => void) | undefined;
}

/**
 * Publishes one client's events in request order, as a single server would, although its requests finish in any order.
 */
export class EventOrder {
  readonly #positions: Position[] = [];
  /** Set while a postponed request starts. */
  #placeholder: Position | undefined;

  /**
   * Reserves the next position. Call the result exactly once; its argument runs after those of all earlier positions.
   */
  reserve(): (publish: () => void) => void {
    const positions = this.#positions;
    const position: Position = { publish: undefined };
    if (this.#placeholder === undefined) positions.push(position);
    else positions.splice(positions.indexOf(this.#placeholder), 0, position);
    return (publish) => this.#fill(position, publish);
  }

  /** Wraps the start of a delayed request, whose positions then precede those that are reserved meanwhile. */
  postpone(start: () => void): () => void {
    const placeholder: Position = { publish: undefined };
    this.#positions.push(placeholder);
    return () => {
      this.#placeholder = placeholder;
      start();
      this.#placeholder = undefined;
      this.#fill(placeholder, () => undefined);
    };
  }

  #fill(position: Position, publish: () => void): void {
    const positions = this.#positions;
    position.publish = publish;
    while (positions[0]?.publish !== undefined) positions.shift()?.publish?.();
  }
}
