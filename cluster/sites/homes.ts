/** Assigns a key prefix to the only site that may write it, because no merge can undo a job that was popped twice. */

import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import type { HomeRule } from '../quorum/site-view.js';
import type { Strict } from '../strict/strict.js';
import type { SiteId } from '../versioning/actor.js';
import type { Mesh } from './mesh.js';
import { asLinkError, type Call, LinkError } from './rpc.js';
import { boundaries } from './settings.js';
import type { SiteNode } from './site-node.js';
import { type Home, type HomeTable, linksOf, NO_SITE, type SiteState } from './site-state.js';

/** A forced move must outrank the moves that unreachable sites make meanwhile. */
const FORCED_TERM_STEP = 2 ** 20;

export interface HomesDependencies {
  readonly strict: Pick<Strict, 'overlaps' | 'syncReplicas' | 'unappliedUs'>;
  /** Completes a change of the home check: calls `done` once the batches that passed the old check have ended. */
  whenUnlocked(done: () => void): void;
}

export class Homes {
  /** `drain` waits until a link has carried all earlier writes. */
  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly deps: HomesDependencies,
    private readonly drain: (site: SiteId) => Promise<void>,
  ) {
    const { calls, registry, rpc, writes } = node;
    mesh.on(calls.quiesce, (homes) => this.#quiesceSite(homes));
    rpc.on(calls.quiesce, async (homes) => {
      await registry.update({ homes });
      await new Promise<void>((resolve) => deps.whenUnlocked(() => writes.whenCompleted(resolve)));
      return null;
    });
    mesh.on(calls.syncReplicas, () => this.syncReplicas());
    rpc.on(calls.syncReplicas, async () => {
      const blocker = await deps.strict.syncReplicas();
      if (blocker !== '') throw new LinkError(`the new home is not ready (${blocker}): repeat the move`);
      return null;
    });
  }

  /**
   * Stops all writes to the prefix, waits until all sites have the earlier ones, and then enables the new home. Without
   * a `name`, clears the home. Rejects with `LinkError`. After a failure midway, the prefix is read-only until a move
   * succeeds.
   */
  async move(prefix: string, name: string | undefined, isForced: boolean): Promise<void> {
    const { calls, keyspaces, registry } = this.node;
    const site = this.#targetOf(prefix, name);
    if (keyspaces.of(prefix).isLocal && site !== NO_SITE)
      throw new LinkError('the prefix has link=no, so each site writes its own keys');
    const isStrict = this.deps.strict.overlaps(prefix);
    if (isStrict && site === NO_SITE) throw new LinkError('strict keys must have a home');
    // Strict keys must never have two homes, so their move needs every site that has not been removed.
    const waits = isStrict || !isForced;
    if (waits) await this.#tryOut(isStrict);
    const term = (registry.state.homes.get(prefix)?.term ?? 0) + (waits ? 1 : FORCED_TERM_STEP);
    if (waits) await this.quiesceAll(new Map([[prefix, { term, site, isActive: false }]]));
    if (isStrict)
      await (site === registry.state.id ? this.syncReplicas() : this.mesh.call(site, calls.syncReplicas, null));
    await registry.update({ homes: new Map([[prefix, { term, site, isActive: true }]]) });
    if (waits) await this.mesh.greetAll();
    if (registry.state.homes.get(prefix)?.site !== site)
      throw new LinkError('a concurrent move has chosen another site');
  }

  /** A link stores a row at W replicas, but a strict read trusts any majority. */
  async syncReplicas(): Promise<null> {
    // After the first round no fallback holds a row. The second spreads and syncs what the first has moved.
    await this.#twiceAtAllNodes(this.node.calls.syncReplicas, null);
    return null;
  }

  async quiesceAll(homes: HomeTable): Promise<void> {
    const { calls, registry } = this.node;
    await Promise.all([
      this.#quiesceSite(homes),
      ...Array.from(registry.links.keys(), (site) => this.mesh.call(site, calls.quiesce, homes)),
    ]);
  }

  #targetOf(prefix: string, name: string | undefined): SiteId {
    const { links, state } = this.node.registry;
    if (name === undefined) {
      if (!state.homes.has(prefix)) throw new LinkError('the prefix has no home');
      return NO_SITE;
    }
    const site = [state.id, ...links.keys()].find((id) => state.table.get(id)?.name === name);
    if (site === undefined) throw new LinkError(`no site named ${name} is linked`);
    return site;
  }

  /** Lets an unreachable node or a backlog fail the move before it stops any write. */
  async #tryOut(isStrict: boolean): Promise<void> {
    try {
      // All sites must know of a removal, so that they pass on the removed site's rows and accept no more.
      await this.mesh.greetAll();
      await this.quiesceAll(new Map());
    } catch (error) {
      const advice = isStrict
        ? 'strict keys move only if every site answers or was removed'
        : 'nothing has changed; repeat the move once all sites are live, or force it';
      throw new LinkError(`${asLinkError(error).message}: ${advice}`);
    }
  }

  async #quiesceSite(homes: HomeTable): Promise<null> {
    const { calls, registry } = this.node;
    // The first round stops new writes at every node. Only the second can therefore wait for the last one.
    await this.#twiceAtAllNodes(calls.quiesce, homes);
    await Promise.all(Array.from(registry.links.keys(), (site) => this.drain(site)));
    return null;
  }

  async #twiceAtAllNodes<Q>(call: Call<Q, null>, request: Q): Promise<void> {
    const { membership, rpc } = this.node;
    for (let round = 0; round < 2; round++)
      await Promise.all(membership.nodes().map(({ id }) => rpc.call(id, call, request)));
  }
}

/** The homes that have not been cleared, longest prefix first. */
export function currentHomes({ homes }: SiteState): [string, Home][] {
  return [...homes]
    .filter(([, { site, isActive }]) => site !== NO_SITE || !isActive)
    .sort(([a], [b]) => b.length - a.length);
}

/** A home outlasts the removal of its site, which may still be running. Only an operator can decide to replace it. */
export function homeRules(state: SiteState, keyspaces: Keyspaces): HomeRule[] {
  const homes = currentHomes(state);
  const rules = homes.map(([prefix, home]): HomeRule => {
    const reason = `READONLY ${prefix || 'the default keyspace'} ${homeText(state, home)}`;
    return { prefix, refusal: home.isActive && home.site === state.id ? undefined : { code: 'NotApplicable', reason } };
  });
  // The home of a strict keyspace does not cover the other keyspaces within it.
  for (const { prefix, strict } of boundaries(keyspaces)) {
    const outer = homes.find(([each]) => prefix.startsWith(each));
    if (!strict && outer !== undefined && keyspaces.of(outer[0]).strict)
      rules.push({ prefix, refusal: undefined, isExempt: true });
  }
  return rules.sort((a, b) => b.prefix.length - a.prefix.length);
}

function homeText(state: SiteState, { site, isActive }: Home): string {
  if (site === NO_SITE) return 'is leaving its home site';
  const isLinked = site === state.id || linksOf(state).has(site);
  return `is ${isActive ? 'written at' : 'moving to'} site ${state.table.get(site)?.name}${isLinked ? '' : ', which is no longer linked: assign the home again'}`;
}
