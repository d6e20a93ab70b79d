import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import type { LiveServer, RawClient } from '../live-server.js';

export const DEADLINE_MS = 60_000;

export function blockedCount(nodes: readonly LiveServer[]): number {
  return nodes.flatMap(({ server }) => [...server.clients]).filter(({ block }) => block !== undefined).length;
}

/** Sends a blocking command and resolves once the client is blocked. */
export async function sendBlocking(
  client: RawClient,
  line: string,
  nodes: readonly LiveServer[],
): Promise<{ readonly reply: Promise<string> }> {
  const before = blockedCount(nodes);
  let status = 'not yet';
  const reply = client.ask(line);
  reply.then(
    (text) => {
      status = text;
    },
    () => undefined,
  );
  await waitUntil('the client is blocked', DEADLINE_MS, () => blockedCount(nodes) > before || status);
  return { reply };
}
