/**
 * What other nodes say of the time before this one opens. Its own clock may have been set while it was down; by it alone a node could
 * take itself for one that was away for years, or forget that it was away.
 */

import type { World } from '../../ports/world.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { SeedPeer } from '../../wire/seed-peer.js';
import type { WireOptions } from '../../wire/wire-options.js';
import type { Member } from '../membership.js';
import { decodeClocks, type ToldTime } from './clock-message.js';
import { ASKED_FIRST, FIRST_ANSWERS_MS } from './limits.js';
import type { WallClock } from './wall-clock.js';

/** This node has none yet. */
const NO_TIME = Buffer.alloc(9);

/**
 * Asks some of these nodes, each once, and sets `wall` by their clocks. Resolves, within `FIRST_ANSWERS_MS`, with the times
 * of their counters.
 */
export async function firstTime(
  world: World,
  wire: WireOptions,
  nodes: readonly Member[],
  wall: WallClock,
): Promise<ToldTime[]> {
  const { clock } = world;
  const told = await Promise.all(
    nodes.slice(0, ASKED_FIRST).map(async (node) => {
      const time = await askOne(world, wire, node, wall);
      return { time, atUs: clock.monotonicUs() };
    }),
  );
  // The last answer may have come long after the first.
  const nowUs = clock.monotonicUs();
  return told.flatMap(({ time, atUs }) => (time === undefined ? [] : { ...time, us: time.us + nowUs - atUs }));
}

async function askOne(
  world: World,
  wire: WireOptions,
  { id, host, peerPort }: Member,
  wall: WallClock,
): Promise<ToldTime | undefined> {
  // Refusals are logged by the link that is dialled next.
  const seed = await SeedPeer.dial(world, wire, { host, port: peerPort }, undefined, FIRST_ANSWERS_MS);
  if (typeof seed === 'string') return undefined;
  const askedUs = world.clock.monotonicUs();
  const answer = await seed.ask(QUERY_KIND.clock, NO_TIME);
  seed.close();
  const clocks = typeof answer === 'string' ? undefined : decodeClocks(answer);
  if (clocks !== undefined) wall.heard(id, clocks.wallUs, askedUs);
  return clocks;
}
