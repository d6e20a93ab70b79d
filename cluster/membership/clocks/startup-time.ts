/**
 * Fetches the time from peers at startup. The local clock may have been changed while the node was down, so it could
 * show years of downtime, or none.
 */

import type { World } from '../../ports/world.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { SeedPeer } from '../../wire/seed-peer.js';
import type { WireOptions } from '../../wire/wire-options.js';
import type { Member } from '../membership.js';
import { decodeClocks, type ReportedTime } from './clock-message.js';
import { STARTUP_PEERS_MAX, STARTUP_TIMEOUT_MS } from './limits.js';
import type { WallClock } from './wall-clock.js';

/** An all-zero request, because this node has no hybrid clock yet. */
const NO_TIME = Buffer.alloc(9);

/**
 * Queries up to `STARTUP_PEERS_MAX` nodes once each, and feeds their wall clocks into `wall`. Resolves to their hybrid
 * clock times within `STARTUP_TIMEOUT_MS` of resolving their names. `alsoQuery` may use each link meanwhile.
 */
export async function fetchPeerTimes(
  world: World,
  wire: WireOptions,
  nodes: readonly Member[],
  wall: WallClock,
  alsoQuery: (seed: SeedPeer) => Promise<void>,
): Promise<ReportedTime[]> {
  const { clock } = world;
  const reported = await Promise.all(
    nodes.slice(0, STARTUP_PEERS_MAX).map(async (node) => {
      const time = await queryPeer(world, wire, node, wall, alsoQuery);
      return { time, atUs: clock.monotonicUs() };
    }),
  );
  // Adjust each time for its age, because the responses may have arrived far apart.
  const nowUs = clock.monotonicUs();
  return reported.flatMap(({ time, atUs }) => (time === undefined ? [] : { ...time, us: time.us + nowUs - atUs }));
}

async function queryPeer(
  world: World,
  wire: WireOptions,
  { id, host, peerPort }: Member,
  wall: WallClock,
  alsoQuery: (seed: SeedPeer) => Promise<void>,
): Promise<ReportedTime | undefined> {
  // Rejections are not logged here. The regular link, dialled later, logs them.
  const seed = await SeedPeer.dial(world, wire, { host, port: peerPort }, undefined, STARTUP_TIMEOUT_MS);
  if (typeof seed === 'string') return undefined;
  const sentUs = world.clock.monotonicUs();
  const [response] = await Promise.all([seed.query(QUERY_KIND.clock, NO_TIME), alsoQuery(seed)]);
  seed.close();
  const clocks = typeof response === 'string' ? undefined : decodeClocks(response);
  if (clocks !== undefined) wall.addSample(id, clocks.wallUs, sentUs);
  return clocks;
}
