/** Gives two sites the same placement patterns before they are linked, because they compare their rows by slot. */

import { haveSamePatterns } from '../placement/pattern-state.js';
import type { PlacementPatterns } from '../placement/placement-patterns.js';
import type { Mesh } from './mesh.js';
import { asLinkError, invoke } from './rpc.js';
import type { SiteNode } from './site-node.js';

export class SitePatterns {
  constructor(
    private readonly node: SiteNode,
    mesh: Mesh,
    private readonly own: PlacementPatterns,
  ) {
    const { calls, registry, rpc } = node;
    rpc.on(calls.mayAdopt, (patterns) => own.vote(patterns));
    mesh.handlers.on(calls.patterns, async ({ patterns, isOffer }) => {
      if (isOffer && registry.links.size === 0) await this.#tryAdopt(patterns);
      return own.patterns;
    });
  }

  /** Whichever site can do so adopts the other's patterns, preferably this one. Rejects with `LinkError`. */
  async agreeWith(send: Parameters<typeof invoke>[0]): Promise<void> {
    const call = this.node.calls.patterns;
    const ask = (isOffer: boolean): Promise<readonly string[]> =>
      invoke(send, call, { patterns: this.own.patterns, isOffer }).catch((error: unknown) => {
        // Earlier releases have no patterns.
        if (asLinkError(error).message === `unknown call ${call.code}`) return [];
        throw error;
      });
    const patterns = await ask(false);
    if (!haveSamePatterns({ patterns }, this.own) && !(await this.#tryAdopt(patterns))) await ask(true);
  }

  async #tryAdopt(patterns: readonly string[]): Promise<boolean> {
    const { calls, membership, rpc } = this.node;
    if (!this.own.mayAdopt(patterns)) return false;
    const answers = await Promise.all(membership.nodes().map(({ id }) => rpc.call(id, calls.mayAdopt, patterns)));
    if (answers.includes(false)) return false;
    await this.own.adopt(patterns);
    return true;
  }
}
