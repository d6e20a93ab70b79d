import { readFileSync } from 'node:fs';

/** A parsed line of a node's JSON log. */
export type LogLine = Readonly<Record<string, unknown>>;

/** Parses the JSON lines of a log file, skipping an incomplete last line. */
export function logLines(path: string): LogLine[] {
  return readFileSync(path, 'utf8')
    .split('\n')
    .slice(0, -1)
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as LogLine);
}
