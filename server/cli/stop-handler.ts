const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export type StopSignal = (typeof STOP_SIGNALS)[number];

/** Passes Ctrl-C and SIGTERM to `handler` until `work` has settled. */
export async function withStopHandler<T>(handler: (signal: StopSignal) => void, work: () => Promise<T>): Promise<T> {
  for (const signal of STOP_SIGNALS) process.on(signal, handler);
  try {
    return await work();
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, handler);
  }
}
