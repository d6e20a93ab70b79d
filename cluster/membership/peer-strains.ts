import { STRAIN_ASKED_MAX, STRAIN_GOOD_US } from '../background/limits.js';
import { AT_REST, decodeStrain, encodeStrain, type Strain, worst } from '../background/strain.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { ask } from '../wire/peer-calls.js';
import type { AnswerQuery } from '../wire/queries.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { PeerSet } from './peers.js';

/**
 * The load of the peers. Background work of this node burdens them too, and a node without clients would otherwise
 * spare nobody. They are asked only while background work runs here.
 */
export class PeerStrains {
  readonly #told = new Map<NodeId, { readonly strain: Strain; readonly atUs: number }>();
  readonly #asked = new Set<NodeId>();
  #turn = 0;
  /** When the last answer arrived. */
  #toldUs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: World['clock'],
    private readonly peers: Pick<PeerSet, 'values'>,
  ) {}

  /**
   * Asks the peers whose turn it is, or all if there are few. Leaves out those that can't be reached or still owe an
   * answer.
   */
  askAll(): void {
    const peers = [...this.peers.values()];
    for (let left = Math.min(STRAIN_ASKED_MAX, peers.length); left > 0; left--) {
      this.#turn = (this.#turn + 1) % peers.length;
      const peer = peers[this.#turn];
      if (peer?.reachable() === true && !this.#asked.has(peer.id)) void this.#ask(peer);
    }
  }

  /** The worst of the recent answers. */
  worst(): Strain {
    const sinceUs = this.clock.monotonicUs() - STRAIN_GOOD_US;
    if (this.#toldUs < sinceUs) return AT_REST;
    return worst([...this.#told.values()].filter(({ atUs }) => atUs >= sinceUs).map(({ strain }) => strain));
  }

  async #ask(peer: Peer): Promise<void> {
    this.#asked.add(peer.id);
    const answer = await ask(peer, QUERY_KIND.strain, Buffer.alloc(0));
    this.#asked.delete(peer.id);
    const strain = typeof answer === 'string' ? undefined : decodeStrain(answer);
    if (strain === undefined) return;
    this.#toldUs = this.clock.monotonicUs();
    this.#told.set(peer.id, { strain, atUs: this.#toldUs });
  }
}

/** Answers peers that ask for the load of this node. */
export function answerStrain(strain: () => Strain): AnswerQuery {
  return (_from, _body, answer) => answer(encodeStrain(strain()));
}
