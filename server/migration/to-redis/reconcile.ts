/**
 * Makes the replicas of the cluster agree before the copy ends. A write that was in flight when a node died may be on
 * one replica only, and a fallback may hold hints. A quorum read can miss both, and repair would add them to the
 * cluster after the copy has ended.
 */
import { setTimeout } from 'node:timers/promises';
import type { NodeAddress } from '../../client/connection-options.js';
import { nameOf } from './cluster-nodes.js';
import { Connections } from './connections.js';
import { accepted, FatalCopyError, reasonOf } from './errors.js';
import type { Timeouts } from './limits.js';
import type { Source } from './source.js';

const RETRY_PAUSE_MS = 250;

/**
 * Runs `DYNAMO SYNC ALL` on all nodes until none has anything pending. Resolves to a warning for each node that could
 * not take part. Rejects with `FatalCopyError` after `reconcileMs`.
 */
export async function reconcile(source: Source, timeouts: Timeouts): Promise<readonly string[]> {
  const connections = new Connections(timeouts);
  const done = new AbortController();
  const timeOut = async (): Promise<never> => {
    await setTimeout(timeouts.reconcileMs, undefined, { signal: done.signal });
    throw new FatalCopyError(
      'the replicas of the cluster still differ: wait until `cartwheel status` shows no repairs',
    );
  };
  try {
    return await Promise.race([syncUntilEqual(source, connections, done.signal), timeOut()]);
  } finally {
    done.abort();
    connections.close();
  }
}

async function syncUntilEqual(source: Source, connections: Connections, signal: AbortSignal): Promise<string[]> {
  for (;;) {
    const nodes = await source.nodes();
    if (nodes.length === 1) return [];
    const results = await Promise.all(
      nodes.map(({ address, isSelf, isUp }) =>
        isUp ? sync(connections, isSelf ? source.address : address) : `${nameOf(address)} is down`,
      ),
    );
    if (results.every((result) => typeof result === 'string' || result === 0)) {
      return results.flatMap((result) =>
        typeof result === 'string' ? `writes that only one node holds may be missing: ${result}` : [],
      );
    }
    await setTimeout(RETRY_PAUSE_MS, undefined, { signal });
  }
}

/** Resolves to the number of pending repairs, or to an error message. */
async function sync(connections: Connections, address: NodeAddress): Promise<number | string> {
  try {
    // Use an unpinged connection, because a long anti-entropy exchange would delay the PING reply.
    const client = await connections.open(address, () => undefined);
    return Number(accepted(await client.call('DYNAMO', 'SYNC', 'ALL').finally(() => client.close())));
  } catch (error) {
    return `DYNAMO SYNC ALL failed on ${nameOf(address)} (${reasonOf(error)})`;
  }
}
