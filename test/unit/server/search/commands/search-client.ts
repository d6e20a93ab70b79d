/** Servers for the tests of the `FT.*` commands, and clients that return each reply on one line. */
import type { ExecutionContext } from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer, type RawClient } from '../../commands/live-server.js';

/** Sends a pipeline. The result has no lengths of bulk strings, and spaces in place of line ends. */
export type Ask = (...lines: string[]) => Promise<string>;

function askerOf(client: RawClient): Ask {
  return async (...lines) =>
    (await client.ask(lines.join('\r\n')))
      .replace(/\$\d+\r\n/g, '')
      .replaceAll('\r\n', ' ')
      .trimEnd();
}

export async function startNodes(t: ExecutionContext, count: number) {
  const nodes = count === 1 ? [await LiveServer.start({ partitions: 16 })] : await LiveServer.startCluster(count);
  t.teardown(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
  });
  return { nodes, connect: async (at = 0): Promise<Ask> => askerOf(await nodes[at % count].connect()) };
}

const DEADLINE_MS = 60_000;

export function untilMatch(read: () => Promise<string>, wanted: RegExp): Promise<void> {
  return waitUntil(`a reply that matches ${wanted}`, DEADLINE_MS, async () => {
    const reply = await read();
    return wanted.test(reply) || reply;
  });
}

/** A vector as an argument of an inline command. */
export function vector(...values: number[]): string {
  return `"${Buffer.from(Float32Array.from(values).buffer).toString('hex').replace(/../g, '\\x$&')}"`;
}
