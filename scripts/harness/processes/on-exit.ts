/** Runs `cleanUp` when this process exits, including on SIGINT, SIGTERM and SIGHUP. The latest clean-up runs first. */
export function onExit(cleanUp: () => void): void {
  process.prependListener('exit', cleanUp);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));
}
