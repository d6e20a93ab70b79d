/**
 * What nodes of protocol versions before 10 ask after they have stood still (`QUERY_KIND.standstill`), and are asked before this one leads what
 * they may have led.
 *
 * ```
 *   back    answered once the other node is reached: from then on changes of its keys are sent to it
 *   yours   answered once the changes have ended that were led here
 * ```
 */
import { ask } from '../../background/peer-calls.js';
import type { Clock } from '../../ports/clock.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { knowsLeads, VERSION_OF_LEADS } from '../../wire/versions.js';
import { HAND_OVER_MS_MAX, TELL_AGAIN_MS } from './limits.js';

const BACK = Buffer.of(1);
const YOURS = Buffer.of(2);

/** What a lead speaks at least. One to which there was no link yet leads only because it has said "in", as no earlier version does. */
export function versionOfLead(lead: Peer): number {
  return lead.version() ?? VERSION_OF_LEADS;
}

/** Whether a node does not say who leads, nor heeds it. */
export function isEarlier(peer: Peer): boolean {
  return !knowsLeads(versionOfLead(peer));
}

/** Resolves when such a node has ended what it has led in this one's place, or can't be reached. */
export async function tellEarlier(clock: Clock, peer: Peer): Promise<void> {
  for (const question of [BACK, YOURS]) {
    // An answer may take longer than a request.
    const untilUs = clock.monotonicUs() + HAND_OVER_MS_MAX * 1000;
    while (peer.reachable() && clock.monotonicUs() < untilUs) {
      if ((await ask(peer, QUERY_KIND.standstill, question)) !== 'timeout') break;
    }
  }
}

/** Answers `QUERY_KIND.standstill`. */
export function answerEarlier(
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
  others: { get(id: NodeId): Peer | undefined },
  leads: { handOver(lead: NodeId): Promise<void> },
): AnswerQuery {
  return (from, body, answer) => {
    const done = (): void => answer(Buffer.of(1));
    if (body[0] === YOURS[0]) {
      void leads.handOver(from).then(done);
      return;
    }
    const untilUs = clock.monotonicUs() + HAND_OVER_MS_MAX * 1000;
    const look = (): void => {
      if (clock.monotonicUs() >= untilUs || others.get(from)?.reachable() === true) done();
      else timers.after(TELL_AGAIN_MS, look);
    };
    look();
  };
}
