import { sendCommand } from '../../harness/processes/send-command.js';

/** Returns the numeric fields of a node's `INFO dynamo healing`. */
export async function nodeStats(port: number): Promise<Map<string, number>> {
  const text = await sendCommand(port, 'INFO', 'dynamo', 'healing');
  if (typeof text !== 'string') throw new Error(`port ${port} answers INFO with ${typeof text}`);
  return parseStats(text);
}

/** The fields of an INFO text whose values are plain numbers. */
export function parseStats(text: string): Map<string, number> {
  const stats = new Map<string, number>();
  for (const line of text.split('\r\n')) {
    const colon = line.indexOf(':');
    const value = line.slice(colon + 1);
    if (colon > 0 && value !== '' && Number.isFinite(Number(value))) stats.set(line.slice(0, colon), Number(value));
  }
  return stats;
}

/** Sums the named fields across nodes. Missing fields count as 0. */
export function sumOf(nodes: readonly ReadonlyMap<string, number>[], names: readonly string[]): number {
  let sum = 0;
  for (const stats of nodes) for (const name of names) sum += stats.get(name) ?? 0;
  return sum;
}
