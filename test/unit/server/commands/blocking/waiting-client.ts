import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import type { LiveServer, RawClient } from '../live-server.js';

export const DEADLINE_MS = 60_000;

export function blockedCount(nodes: readonly LiveServer[]): number {
  return nodes.flatMap(({ server }) => [...server.clients]).filter(({ block }) => block !== undefined).length;
}

/** Sends a command that waits, and returns when it does. */
export async function waiting(
  client: RawClient,
  line: string,
  nodes: readonly LiveServer[],
): Promise<{ readonly reply: Promise<string> }> {
  const before = blockedCount(nodes);
  let answer = 'not yet';
  const reply = client.ask(line);
  reply.then(
    (text) => {
      answer = text;
    },
    () => undefined,
  );
  await waitUntil('the client waits', DEADLINE_MS, () => blockedCount(nodes) > before || answer);
  return { reply };
}
