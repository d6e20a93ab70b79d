import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import type { LiveServer, RawClient } from '../live-server.js';

export const DEADLINE_MS = 60_000;

export function blockedCount(nodes: readonly LiveServer[]): number {
  return nodes.flatMap(({ server }) => [...server.clients]).filter(({ block }) => block !== undefined).length;
}

/**
 * Sends a blocking command. Resolves once the client is blocked, and every node would give a new command a later
 * timestamp. A node's clock lags by the delay of the message that set it, which is long while a busy machine starts.
 */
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
  const clocks = nodes.map(({ server }) => server.node.hybridClock);
  const blockedUs = Math.max(...clocks.map((clock) => clock.highWatermark));
  const hasPassed = (): boolean => clocks.every((clock) => clock.highWatermark >= blockedUs);
  await waitUntil('all clocks have passed its arrival', DEADLINE_MS, () => hasPassed() || 'not yet', 1);
  return { reply };
}
