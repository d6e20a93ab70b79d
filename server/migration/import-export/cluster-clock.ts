/** Expiry times count by the cluster's clock, which a test may have advanced, and which may differ from this machine's. */
import type { CommandClient } from './export-keys.js';

/**
 * Returns a function that gives the cluster's time in Unix ms. It lags by the delay of the reply, so no live key counts
 * as expired. If the node refuses `TIME`, it gives this machine's time.
 */
export async function clusterClock(node: CommandClient): Promise<() => number> {
  const reply = await node.call('TIME');
  const [seconds, us] = Array.isArray(reply) ? reply.map(Number) : [];
  const aheadMs = us === undefined ? 0 : seconds * 1000 + Math.floor(us / 1000) - Date.now();
  return () => Date.now() + aheadMs;
}
