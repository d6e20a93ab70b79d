/**
 * Rows cross links unchanged, and releases before 1.1.0 cannot read them. A node of release 1.1.0 has *switched* once
 * all nodes of all sites run that release. Until then, it gets no rows, because it would pass them on.
 */
import type { SeedPeer } from '../wire/seed-peer.js';
import { READS_ALL_ROWS, UPGRADE_STAGE, type UpgradeStage } from './calls.js';
import { STAGE_POLL_MS, STAGE_POLLS_MAX } from './limits.js';
import { callSeed } from './node-rpc.js';
import { asLinkError, type CallHandlers, invoke, LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

export const NOT_UPGRADED =
  'it, or a site that it is linked to, has not finished its upgrade to release 1.1.0 or later';

/** Another site is not told "switched", because it would take that as the answer of all sites. */
export function serveUpgradeStage<From>({ rpc }: SiteNode, ofSites: CallHandlers<From>): void {
  rpc.on(UPGRADE_STAGE, () => 'switched' as const);
  ofSites.on(UPGRADE_STAGE, () => 'finalized' as const);
  ofSites.on(READS_ALL_ROWS, () => null);
}

/** Rejects with `LinkError` unless the other end of a greeted connection may get this site's rows. */
export async function checkUpgradeStage(
  { pause }: SiteNode,
  send: (request: Buffer) => Promise<Buffer>,
): Promise<void> {
  const orUnknown = (error: unknown): undefined => {
    if (!asLinkError(error).message.startsWith('unknown call')) throw error;
    return undefined;
  };
  if ((await invoke(send, READS_ALL_ROWS, null).catch(orUnknown)) === null) return;
  // The other end may need this connection to learn that it can switch.
  for (let polls = 0; polls < STAGE_POLLS_MAX; polls++) {
    const stage = await invoke(send, UPGRADE_STAGE, null).catch(orUnknown);
    if (stage === 'switched') return;
    if (stage !== 'finalized' || !(await pause.sleep(STAGE_POLL_MS))) break;
  }
  throw new LinkError(NOT_UPGRADED);
}

/** The stage of a node of this site that has finalized protocol 15, or undefined if it does not answer. */
export async function stageOfSeed(seed: SeedPeer): Promise<UpgradeStage | undefined> {
  const stage = await callSeed(seed, UPGRADE_STAGE, null).catch(asLinkError);
  return stage instanceof LinkError ? undefined : (stage ?? 'switched');
}
