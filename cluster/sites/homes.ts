/** Assigns a key prefix to the only site that may write it, because no merge can undo a job that was popped twice. */

import type { HomeRule } from '../quorum/site-view.js';
import type { SiteId } from '../versioning/site-groups.js';
import type { Mesh } from './mesh.js';
import { LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';
import { type HomeTable, linksOf, type SiteState } from './site-state.js';

/** A forced move must outrank the moves that unreachable sites make meanwhile. */
const FORCED_TERM_STEP = 2 ** 20;

export class Homes {
  /**
   * `whenUnlocked` waits for the batches that hold locks at this node. `drain` waits until a link has carried all
   * earlier writes.
   */
  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    whenUnlocked: (done: () => void) => void,
    private readonly drain: (site: SiteId) => Promise<void>,
  ) {
    const { calls, registry, rpc, writes } = node;
    mesh.on(calls.quiesce, (homes) => this.#quiesceSite(homes));
    rpc.on(calls.quiesce, async (homes) => {
      await registry.update({ homes });
      await new Promise<void>((resolve) => whenUnlocked(() => writes.whenCompleted(resolve)));
      return null;
    });
  }

  /**
   * Stops all writes to the prefix, waits until all sites have the earlier ones, and then enables the new home. Rejects
   * with `LinkError`. The prefix stays read-only after a failure midway, until the move is repeated or forced.
   */
  async move(prefix: string, name: string, isForced: boolean): Promise<void> {
    const { registry } = this.node;
    const site = [registry.state.id, ...registry.links.keys()].find(
      (id) => registry.state.table.get(id)?.name === name,
    );
    if (site === undefined || registry.links.size === 0) throw new LinkError(`no site named ${name} is linked`);
    // A trial run, so that an unreachable node or a backlog fails the move before it stops any write.
    if (!isForced) await this.quiesceAll(new Map());
    const term = (registry.state.homes.get(prefix)?.term ?? 0) + (isForced ? FORCED_TERM_STEP : 1);
    if (!isForced) await this.quiesceAll(new Map([[prefix, { term, site, isActive: false }]]));
    await registry.update({ homes: new Map([[prefix, { term, site, isActive: true }]]) });
    if (!isForced) await Promise.all(Array.from(registry.links.keys(), (other) => this.mesh.greet(other)));
    if (registry.state.homes.get(prefix)?.site !== site)
      throw new LinkError('a concurrent move has chosen another site');
  }

  async quiesceAll(homes: HomeTable): Promise<void> {
    const { calls, registry } = this.node;
    await Promise.all([
      this.#quiesceSite(homes),
      ...Array.from(registry.links.keys(), (site) => this.mesh.call(site, calls.quiesce, homes)),
    ]);
  }

  async #quiesceSite(homes: HomeTable): Promise<null> {
    const { calls, membership, registry, rpc } = this.node;
    // The first round stops new writes at every node. Only the second can therefore wait for the last one.
    for (let round = 0; round < 2; round++)
      await Promise.all(membership.nodes().map(({ id }) => rpc.call(id, calls.quiesce, homes)));
    await Promise.all(Array.from(registry.links.keys(), (site) => this.drain(site)));
    return null;
  }
}

/** A site without links writes all keys. */
export function homeRules(state: SiteState): HomeRule[] {
  const rules = Array.from(linksOf(state).size > 0 ? state.homes : [], ([prefix, { site, isActive }]): HomeRule => {
    const reason = `READONLY ${prefix} is ${isActive ? 'written at' : 'moving to'} site ${state.table.get(site)?.name}`;
    return { prefix, refusal: isActive && site === state.id ? undefined : { code: 'NotApplicable', reason } };
  });
  return rules.sort((a, b) => b.prefix.length - a.prefix.length);
}
