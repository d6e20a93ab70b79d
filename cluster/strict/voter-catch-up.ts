/**
 * During a voter change, each new voter copies the data from a majority of the old voters. Every completed write is on
 * at least one of them.
 */
import { Exchange } from '../repair/anti-entropy/exchange.js';
import type { NodeId } from '../ring/ring.js';
import {
  Agreements,
  type EpochConfig,
  isMajority,
  nIn,
  partitionIn,
  type StrictGroup,
  strictGroup,
} from './epoch-config.js';
import type { ByGroup } from './queries.js';
import type { StrictNode } from './strict-node.js';

/** Zero, so that the anti-entropy exchange does not skip recent writes. */
const RECENT_WINDOW_MS = 0;

export class VoterCatchUp {
  /** The epoch in which each replication group was copied. */
  readonly #copied = new Map<StrictGroup, number>();
  #running: Promise<void> | undefined;

  constructor(private readonly node: StrictNode) {
    node.rpc.on(node.queries.copy, (configs) => this.copied(configs));
  }

  /** Returns the groups that are already copied, and starts copying the others. */
  copied(configs: ByGroup<EpochConfig>): StrictGroup[] {
    const isCopied = ([group, { epoch }]: readonly [StrictGroup, EpochConfig]): boolean =>
      this.#copied.get(group) === epoch;
    const left = [...configs].filter((each) => !isCopied(each) && this.node.keyspaces.ns.includes(nIn(each[0])));
    if (left.length > 0) {
      this.#running ??= this.#copy(new Map(left)).finally(() => {
        this.#running = undefined;
      });
    }
    return [...configs].filter(isCopied).map(([group]) => group);
  }

  async stop(): Promise<void> {
    await this.#running;
  }

  async #copy(configs: ByGroup<EpochConfig>): Promise<void> {
    const { disk, dirIds, peers, replica, self } = this.node;
    const synced = new Agreements();
    const served = [...configs].filter(([group]) => replica.serves(partitionIn(group)));
    for (const [group] of served) synced.add(group, { id: self, dirId: dirIds.own.dirId });
    const isDone = ([group, { voters }]: readonly [StrictGroup, EpochConfig]): boolean =>
      isMajority([voters[0]], synced.of(group));
    for (const { id } of [...peers.values()]) {
      const subset = served.filter((each) => !isDone(each) && each[1].voters[0].some((voter) => voter.id === id));
      if (subset.length > 0)
        await this.#syncWith(
          id,
          subset.map(([group]) => group),
          synced,
        );
    }
    const done = served.filter(isDone);
    if (done.length === 0 || (await replica.writeDirty()) !== undefined || !(await disk.sync())) return;
    for (const [group, { epoch }] of done) this.#copied.set(group, epoch);
  }

  async #syncWith(id: NodeId, groups: readonly StrictGroup[], synced: Agreements): Promise<void> {
    const { rpc, pause, peers, queries } = this.node;
    const peer = peers.get(id);
    if (peer?.reachable() !== true) return;
    const trees = groups.map((group) => ({ partition: partitionIn(group), n: nIn(group) }));
    const report = await new Exchange(this.node, peer, pause, RECENT_WINDOW_MS).run(trees);
    // Check the peer's directory id afterwards, since its disk may have been wiped just before the exchange.
    const reply = report.fault === undefined ? await rpc.call(id, queries.greet, null) : undefined;
    if (reply === undefined) return;
    for (const { partition, n } of report.trees) {
      if (report.partitions.get(partition)?.failed === 0) synced.add(strictGroup(partition, n), reply.from);
    }
  }
}
