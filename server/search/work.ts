/** A computation that may take long. It yields about every 0.2 ms, so that its caller can serve other clients. */
export type Work<T> = Generator<void, T, void>;

/** Runs `work` without a pause. */
export function finish<T>(work: Work<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
