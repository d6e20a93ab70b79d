/** A voter of the new list copies from a majority of the old one. Each write that has ended is at one of these. */
import { Exchange } from '../repair/anti-entropy/exchange.js';
import type { NodeId } from '../ring/ring.js';
import type { ByPlace } from './questions.js';
import type { StrictNode } from './strict-node.js';
import { Agreements, isMajority, nIn, partitionIn, type StrictPlace, strictPlace, type Terms } from './terms.js';

/** No write is left for another exchange. */
const NOTHING_IS_RECENT_MS = 0;

export class Copying {
  /** In which epoch each place was copied. */
  readonly #copied = new Map<StrictPlace, number>();
  #running: Promise<void> | undefined;

  constructor(private readonly node: StrictNode) {
    node.calls.on(node.questions.copy, (asked) => this.copied(asked));
  }

  /** Returns the places that are copied, and begins with the others. */
  copied(asked: ByPlace<Terms>): StrictPlace[] {
    const isCopied = ([place, { epoch }]: readonly [StrictPlace, Terms]): boolean => this.#copied.get(place) === epoch;
    const left = [...asked].filter((each) => !isCopied(each) && this.node.keyspaces.ns.includes(nIn(each[0])));
    if (left.length > 0) {
      this.#running ??= this.#copy(new Map(left)).finally(() => {
        this.#running = undefined;
      });
    }
    return [...asked].filter(isCopied).map(([place]) => place);
  }

  async stop(): Promise<void> {
    await this.#running;
  }

  async #copy(asked: ByPlace<Terms>): Promise<void> {
    const { disk, folders, peers, replica, self } = this.node;
    const met = new Agreements();
    const served = [...asked].filter(([place]) => replica.serves(partitionIn(place)));
    for (const [place] of served) met.add(place, { id: self, folder: folders.own.folder });
    const isDone = ([place, { voters }]: readonly [StrictPlace, Terms]): boolean =>
      isMajority([voters[0]], met.of(place));
    for (const { id } of [...peers.values()]) {
      const its = served.filter((each) => !isDone(each) && each[1].voters[0].some((voter) => voter.id === id));
      if (its.length > 0)
        await this.#meet(
          id,
          its.map(([place]) => place),
          met,
        );
    }
    const done = served.filter(isDone);
    if (done.length === 0 || (await replica.writeDirty()) !== undefined || !(await disk.sync())) return;
    for (const [place, { epoch }] of done) this.#copied.set(place, epoch);
  }

  async #meet(id: NodeId, places: readonly StrictPlace[], met: Agreements): Promise<void> {
    const { calls, pause, peers, questions } = this.node;
    const peer = peers.get(id);
    if (peer?.reachable() !== true) return;
    const trees = places.map((place) => ({ partition: partitionIn(place), n: nIn(place) }));
    const report = await new Exchange(this.node, peer, pause, NOTHING_IS_RECENT_MS).run(trees);
    // Its disk may have been emptied just before.
    const reply = report.fault === undefined ? await calls.ask(id, questions.greet, null) : undefined;
    if (reply === undefined) return;
    for (const { partition, n } of report.trees) {
      if (report.partitions.get(partition)?.failed === 0) met.add(strictPlace(partition, n), reply.from);
    }
  }
}
