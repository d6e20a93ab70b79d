/** Calls `remove` when this process ends, also by a signal, so that nothing is left behind. */
export function endWith(remove: () => void): void {
  process.on('exit', remove);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));
}
