/**
 * What becomes of a node to which this one has lost its link. Others in reach are asked whether it answers them: if one of them says so, that one
 * passes things on (`relay.ts`); if none does, the node is out.
 */

import { within } from '../../background/deadline.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { encodeReach } from './leads-message.js';
import { LOST_AGAIN_MS, REACH_MS_MAX } from './limits.js';

interface LinksAround {
  readonly world: Pick<World, 'timers'>;
  readonly others: { get(id: NodeId): Peer | undefined; values(): Iterable<Peer> };
  /** How many nodes have to be there so that anything can be written. */
  readonly writersMin: number;
}

interface FindsOut {
  /** Whether it still has to be found out. */
  isIn(id: NodeId): boolean;
  isOut(id: NodeId): void;
}

export class LostLinks {
  readonly #lost = new Set<NodeId>();
  /** The lost nodes about which the others have not answered yet. */
  readonly #unsure = new Set<NodeId>();
  /** Who reaches those. */
  readonly #via = new Map<NodeId, Peer>();
  #isStopped = false;

  constructor(
    private readonly around: LinksAround,
    private readonly standing: FindsOut,
  ) {}

  stop(): void {
    this.#isStopped = true;
  }

  /** HOT PATH. Who can pass something on to a node that this one can't reach. Undefined: nobody, or nobody need. */
  via(id: NodeId): Peer | undefined {
    const via = this.#via.get(id);
    return via?.reachable() === true && this.around.others.get(id)?.reachable() !== true ? via : undefined;
  }

  /** Whether the link was lost so lately that nobody knows yet if others reach the node. */
  isUnsure(id: NodeId): boolean {
    return this.#unsure.has(id);
  }

  /** There is no link. Asks until there is one, or the node is out. */
  async lost(peer: Peer): Promise<void> {
    const { id } = peer;
    if (this.#lost.has(id)) return;
    this.#lost.add(id);
    this.#unsure.add(id);
    const { others, world, writersMin } = this.around;
    while (!peer.reachable() && others.get(id) === peer && this.standing.isIn(id) && !this.#isStopped) {
      const asked = [...others.values()].filter((other) => other.reachable());
      const answers = await Promise.all(asked.map((other) => asksFor(other, id)));
      this.#unsure.delete(id);
      if (peer.reachable()) break;
      const via = asked.find((_other, at) => answers[at] === true);
      if (via === undefined) this.#via.delete(id);
      else this.#via.set(id, via);
      // Their links may be lost by now too: then it is this node that is cut off.
      const inReach = [...others.values()].filter((other) => other.reachable());
      const areSure = inReach.every((other) => answers[asked.indexOf(other)] === false);
      if (areSure && inReach.length + 1 >= writersMin) {
        this.standing.isOut(id);
        break;
      }
      await new Promise<void>((resolve) => void world.timers.after(LOST_AGAIN_MS, resolve));
    }
    this.#lost.delete(id);
    this.#unsure.delete(id);
    this.#via.delete(id);
  }

  /** Whether that node answers this one soon. */
  async reaches(id: NodeId): Promise<boolean> {
    const peer = this.around.others.get(id);
    if (peer?.reachable() !== true) return false;
    const answer = await within(this.around.world.timers, REACH_MS_MAX, ask(peer, QUERY_KIND.leads, encodeReach(id)));
    return typeof answer !== 'string';
  }
}

/** Whether `other` gets an answer of that node. Undefined: it does not say. */
async function asksFor(other: Peer, id: NodeId): Promise<boolean | undefined> {
  const answer = await ask(other, QUERY_KIND.leads, encodeReach(id));
  return typeof answer === 'string' || answer.length === 0 ? undefined : answer[0] === 1;
}
