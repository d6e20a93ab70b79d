/**
 * Stops a node that was upgraded before its cluster had finished the upgrade to release 1.1.0. Its peers could not read
 * what it writes. If no peer answers, the cluster is new or is being upgraded with downtime.
 */
import type { Member } from './membership/membership.js';
import { StoreError } from './ports/store.js';
import type { World } from './ports/world.js';
import { stageOfSeed } from './sites/upgrade-stage.js';
import { SeedPeer } from './wire/seed-peer.js';
import { isUnsupportedVersion, VERSION_MIN } from './wire/versions.js';
import type { WireOptions } from './wire/wire-options.js';

/** A node with data waits longer, because a wrong guess takes it out of its cluster until that is upgraded. */
const WAIT_MS = { new: 500, used: 5_000 } as const;
const REMEDY =
  'Start release 1.1.0 on this data directory, and finish that upgrade on every node and site first. Or stop all nodes, and then start this release on them';

type Verdict = 'current' | 'silent' | { readonly problem: string };

/** Rejects with `StoreError` if a peer is too old, unless another peer shows that the cluster has left it behind. */
export async function refuseEarlyUpgrade(
  world: World,
  wire: WireOptions,
  peers: readonly Member[],
  isNew: boolean,
): Promise<void> {
  const verdicts = await Promise.all(
    peers.map((peer) => verdictOn(world, wire, peer, WAIT_MS[isNew ? 'new' : 'used'])),
  );
  const old = verdicts.find((verdict) => typeof verdict !== 'string');
  if (old !== undefined && !verdicts.includes('current'))
    throw new StoreError(`this node was upgraded too early: ${old.problem}. ${REMEDY}`);
}

async function verdictOn(
  world: World,
  wire: WireOptions,
  { host, peerPort }: Member,
  waitMs: number,
): Promise<Verdict> {
  const name = `node ${host}:${peerPort}`;
  const seed = await SeedPeer.dial(world, wire, { host, port: peerPort }, undefined, waitMs);
  if (typeof seed === 'string')
    return isUnsupportedVersion(seed)
      ? { problem: `${name} uses the peer protocol of a release before 1.1.0` }
      : 'silent';
  const stage = seed.identity.versionMin < VERSION_MIN ? 'upgrading' : await stageOfSeed(seed);
  seed.close();
  if (stage === undefined) return 'silent';
  if (stage === 'switched') return 'current';
  return { problem: `${stage === 'upgrading' ? name : 'a linked site'} has not finished its upgrade to release 1.1.0` };
}
