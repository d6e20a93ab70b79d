const cleanUps: (() => void)[] = [];

/** Runs `cleanUp` when this process exits, including on SIGINT, SIGTERM and SIGHUP. The latest clean-up runs first. */
export function onExit(cleanUp: () => void): void {
  if (cleanUps.unshift(cleanUp) > 1) return;
  process.prependListener('exit', () => {
    for (const each of cleanUps) each();
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));
}
