/** Formats counts, sizes and durations for display. */

/** `1,234,567`. */
export function countText(count: number): string {
  return count.toLocaleString('en-US');
}

/** `640 B`, `1.2 MB`. */
export function bytesText(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let unit = 0;
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000;
    unit++;
  }
  return `${unit === 0 ? value : value.toFixed(1)} ${units[unit]}`;
}

/** `850 µs`, `1.21 ms`, `2.3 s`. */
export function latencyText(us: number): string {
  if (us < 1000) return `${Math.round(us)} µs`;
  return us < 1_000_000 ? `${(us / 1000).toFixed(2)} ms` : `${(us / 1_000_000).toFixed(1)} s`;
}

/** `12 s`, `3 min 5 s`, `2 h 4 min`. */
export function durationText(seconds: number): string {
  const totalS = Math.ceil(seconds);
  if (totalS < 60) return `${totalS} s`;
  if (totalS < 3600) return `${Math.floor(totalS / 60)} min ${totalS % 60} s`;
  return `${Math.floor(totalS / 3600)} h ${Math.floor((totalS % 3600) / 60)} min`;
}

/** `130 ms`, `3 min 5 s`, or `unknown` for null. */
export function lagText(ms: number | null): string {
  if (ms === null) return 'unknown';
  return ms < 1000 ? `${Math.round(ms)} ms` : durationText(ms / 1000);
}

/** The seconds between two ISO 8601 times. Never negative, although the times may come from different clocks. */
export function secondsBetween(from: string, to: string): number {
  return Math.max(0, Date.parse(to) - Date.parse(from)) / 1000;
}

/** Draws a bar of `width` characters, filled to the fraction `done` (0 to 1). */
export function progressBar(done: number, width: number): string {
  const full = Math.floor(Math.min(1, Math.max(0, done)) * width);
  return '█'.repeat(full) + '░'.repeat(width - full);
}
