/**
 * Detects that this site has lost its data: another site dials it under an id that it does not have. A removal cannot
 * cause that, because a site keeps its id when its links are removed.
 */

import { RateLimitedLog } from '../wire/rate-limited-log.js';
import type { Greeting, LostLinkNotice } from './calls.js';
import { LOST_LINK_MS, PING_MS } from './limits.js';
import { describeLostLink, type LostLink } from './lost-link-text.js';
import { asLinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

interface Dials extends LostLinkNotice {
  readonly firstUs: number;
  readonly lastUs: number;
}

export class LostLinks {
  readonly #bySite = new Map<string, Dials>();
  readonly #log: RateLimitedLog;

  constructor(private readonly node: Pick<SiteNode, 'calls' | 'membership' | 'registry' | 'rpc' | 'world'>) {
    this.#log = new RateLimitedLog(node.world.clock, node.world.log);
    node.rpc.on(node.calls.lostLink, (notice) => {
      this.#record(notice);
      return null;
    });
  }

  /** Call for each greeting. Notifies all nodes, because the other site may not dial each of them. */
  inspect({ from, table, to }: Greeting): void {
    const { calls, membership, registry, rpc } = this.node;
    if (to === registry.state.id) return;
    const notice = { to, site: table.get(from)?.name ?? from, knownAs: table.get(to)?.name ?? to };
    for (const { id } of membership.nodes()) void rpc.call(id, calls.lostLink, notice).catch(asLinkError);
  }

  current(): LostLink[] {
    this.#prune();
    return Array.from(this.#bySite.values(), ({ site, knownAs }) => ({ site, knownAs }));
  }

  #record(notice: LostLinkNotice): void {
    this.#prune();
    const lastUs = this.node.world.clock.monotonicUs();
    const firstUs = this.#bySite.get(notice.site)?.firstUs ?? lastUs;
    this.#bySite.set(notice.site, { ...notice, firstUs, lastUs });
    // A single dial can arrive just before a new node or a joining site learns its id.
    if (lastUs - firstUs >= PING_MS * 1000)
      this.#log.warn(notice.site, { site: notice.site }, describeLostLink(notice).join('. '));
  }

  #prune(): void {
    const { registry, world } = this.node;
    const oldestUs = world.clock.monotonicUs() - LOST_LINK_MS * 1000;
    for (const [site, { to, lastUs }] of this.#bySite) {
      // The table of a site that was added again lists its former id as removed.
      const isResolved = to === registry.state.id || registry.state.table.get(to)?.isRemoved;
      if (isResolved || lastUs < oldestUs) this.#bySite.delete(site);
    }
  }
}
