/** The unfinished operations of a component that otherwise does not wait for them. */
export class InFlight {
  readonly #running = new Set<Promise<unknown>>();

  add(operation: Promise<unknown>): void {
    this.#running.add(operation);
    void operation.then(() => this.#running.delete(operation));
  }

  /** Resolves once the operations that were added before this call have finished. */
  whenFinished(): Promise<unknown> {
    return Promise.all(this.#running);
  }
}
