const ATTEMPTS_MAX = 60;

/**
 * Repeats a status query that timed out. The product allows two seconds, and a busy machine can stall a node for
 * longer.
 */
export async function retryOnTimeout<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      const isTimeout = error instanceof Error && error.message.endsWith('does not answer');
      if (!isTimeout || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
