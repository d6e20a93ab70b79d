/**
 * Rows cross links unchanged, so no node may write siblings with histories (format 11) until every site has finalized
 * protocol 15. Each node asks for itself, and remembers the result.
 */
import type { Upgrade } from '../upgrade/upgrade.js';
import type { SiteId } from '../versioning/actor.js';
import type { UpgradeStage } from './calls.js';
import { FORMAT_POLL_MS } from './limits.js';
import type { Mesh } from './mesh.js';
import { asLinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

export type FormatUpgrade = Pick<Upgrade, 'beginHistories' | 'hasCommitRecords' | 'writesHistories'>;

export class FormatSwitch {
  /** The sites that have finalized protocol 15. */
  readonly #ready = new Set<SiteId>();

  /** `syncWithPeers` fetches the site table, because a new node may not know of any link yet. */
  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly upgrade: FormatUpgrade,
    private readonly syncWithPeers: () => Promise<void>,
  ) {
    node.rpc.on(node.calls.upgradeStage, () => this.#stage);
    mesh.on(node.calls.upgradeStage, () => this.#stage);
  }

  get hasSwitched(): boolean {
    return this.upgrade.writesHistories;
  }

  /** Whether this node is ready, but the site has not said that it is. */
  awaits(site: SiteId): boolean {
    return this.#stage === 'finalized' && !this.#ready.has(site);
  }

  /** Call once this site has finalized protocol 15. */
  async run(): Promise<void> {
    const { pause, peers, registry } = this.node;
    if (registry.links.size === 0 && [...peers.values()].length === 0) this.upgrade.beginHistories();
    while (!this.hasSwitched) {
      await this.syncWithPeers();
      if (pause.isStopped) return;
      if (await this.#areAllReady()) this.upgrade.beginHistories();
      else if (!(await pause.sleep(FORMAT_POLL_MS))) return;
    }
  }

  get #stage(): UpgradeStage {
    return this.hasSwitched ? 'switched' : this.upgrade.hasCommitRecords ? 'finalized' : 'upgrading';
  }

  /** An older release answers "unknown call". A node or site that has switched has already asked all others. */
  async #areAllReady(): Promise<boolean> {
    const { calls, pause, peers, registry, rpc } = this.node;
    if (registry.links.size === 0) return true;
    const ofSites = Array.from(registry.links.keys(), async (site) => {
      const stage = await this.mesh.call(site, calls.upgradeStage, null).catch(asLinkError);
      if (stage === 'finalized') this.#ready.add(site);
      return stage;
    });
    const ofPeers = Array.from(peers.values(), ({ id }) => rpc.call(id, calls.upgradeStage, null).catch(asLinkError));
    const stages = await Promise.all([...ofSites, ...ofPeers]);
    return (
      !pause.isStopped &&
      (stages.includes('switched') || [...registry.links.keys()].every((site) => this.#ready.has(site)))
    );
  }
}
