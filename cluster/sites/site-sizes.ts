/** Finds the linked sites that cannot take this site's longest values. A site that has not answered is assumed to. */

import type { SizeLimits } from '../size-limits.js';
import type { SiteId } from '../versioning/actor.js';
import { asLinkError, type Call, UNKNOWN_CALL } from './rpc.js';
import type { SiteNode } from './site-node.js';

interface SiteCaller {
  call<Q, R>(site: SiteId, call: Call<Q, R>, request: Q): Promise<R>;
  isConnected(site: SiteId): boolean;
}

export class SiteSizes {
  constructor(
    private readonly node: Pick<SiteNode, 'calls' | 'registry'>,
    private readonly mesh: SiteCaller,
    private readonly sizes: SizeLimits,
  ) {}

  /** Serves `calls.valueBytesMax`. */
  readonly answer = (): number => (this.sizes.isUpgraded() ? this.sizes.current.valueBytesMax : 0);

  async ask(site: SiteId): Promise<void> {
    const { current, earlierSites } = this.sizes;
    const bytesMax = await this.mesh
      .call(site, this.node.calls.valueBytesMax, null)
      .catch((error: unknown) => (asLinkError(error).message.startsWith(UNKNOWN_CALL) ? 0 : undefined));
    if (bytesMax === undefined) return;
    if (bytesMax < current.valueBytesMax) earlierSites.add(site);
    else earlierSites.delete(site);
  }

  /** Notices the end of another site's upgrade, or its removal. */
  recheck(): void {
    const { earlierSites } = this.sizes;
    for (const site of earlierSites) {
      if (!this.node.registry.links.has(site)) earlierSites.delete(site);
      else if (this.mesh.isConnected(site)) void this.ask(site);
    }
  }
}
