/**
 * The nodes of a site report to each other which nodes they suspect and how much they have sent. From the reports, each
 * node derives its share of the rows and the progress of every link (README.md).
 */

import { createHash } from 'node:crypto';
import type { NodeId } from '../ring/ring.js';
import type { Strict } from '../strict/strict.js';
import type { SiteId } from '../versioning/actor.js';
import type { LinkReport, NodeReport } from './calls.js';
import type { ChangeLog } from './change-log.js';
import { HURRIED_PERIODS, PERIODS_PER_REPORT, REPORT_LIFETIME } from './limits.js';
import { asLinkError } from './rpc.js';
import type { Sender } from './sender.js';
import type { SiteNode } from './site-node.js';
import { joinProgress } from './site-state.js';

export class Reports {
  /** The nodes without a recent report. Writes that only they hold are not counted. */
  silentNodes: readonly NodeId[] = [];
  readonly #process: number;
  readonly #reports = new Map<NodeId, NodeReport & { readonly round: number }>();
  /** The round in which each node last missed a write. */
  readonly #missed = new Map<NodeId, number>();
  readonly #inFlight = new Set<NodeId>();
  #round = 0;
  #hurriedUntil = 0;
  #view = '';
  /** The text of which `#view` is the digest. */
  #states = '';

  constructor(
    private readonly node: SiteNode,
    private readonly log: ChangeLog,
    private readonly isConnected: (site: SiteId) => boolean,
    private readonly strict: Pick<Strict, 'unappliedUs'>,
  ) {
    this.#process = node.world.random.bytes(4).readUInt32LE(0);
    node.site.onMissed = (id) => this.noteMissed(id);
    node.rpc.on(node.calls.report, (report, from) => {
      this.#reports.set(from, { ...report, round: this.#round });
      return null;
    });
  }

  noteMissed(id: NodeId): void {
    this.#missed.set(id, this.#round);
  }

  /** Returns another node that has a connection to the site. */
  relayFor(site: SiteId): NodeId | undefined {
    for (const [id, { links }] of this.#reports)
      if (links.get(site)?.isConnected && this.node.peers.get(id)?.reachable()) return id;
    return undefined;
  }

  /** The start of the last exchange that all reporting nodes have completed, or 0. */
  verifiedAt(site: SiteId): number {
    const times = Array.from(this.#reports.values(), ({ links }) => links.get(site)?.verifiedAt ?? 0);
    return times.length === 0 ? 0 : Math.min(...times);
  }

  /** The retained data of the node that is closest to its limit. */
  retention(): Pick<NodeReport, 'retainedBytes' | 'retainBytesMax'> {
    let worst = { retainedBytes: 0, retainBytesMax: this.node.options.retainBytesMax };
    for (const { retainedBytes, retainBytesMax } of this.node.site.isLinked ? this.#reports.values() : []) {
      if (retainedBytes * worst.retainBytesMax > worst.retainedBytes * retainBytesMax)
        worst = { retainedBytes, retainBytesMax };
    }
    return worst;
  }

  /** Reports in every period for a while, because someone waits for the progress. */
  hurry(): void {
    this.#hurriedUntil = this.#round + HURRIED_PERIODS;
  }

  /** Call once per report period. Returns whether the node has reported. */
  tick(): boolean {
    const isDue = ++this.#round <= this.#hurriedUntil || this.#round % PERIODS_PER_REPORT === 0;
    if (isDue) this.#report();
    return isDue;
  }

  #report(): void {
    const { calls, hybridClock, membership, peers, rpc, world } = this.node;
    const { retained } = this.node.site;
    const oldest = this.#round - REPORT_LIFETIME;
    for (const [id, { round }] of this.#reports) if (round < oldest) this.#reports.delete(id);
    for (const [id, round] of this.#missed) if (round < oldest) this.#missed.delete(id);
    const nowUs = world.clock.monotonicUs();
    const unansweredUs = Math.max(
      this.strict.unappliedUs(),
      ...Array.from(peers.values(), (peer) => peer.unansweredUs(nowUs)),
    );
    const links = new Map<SiteId, LinkReport>();
    const stamp = Math.floor(hybridClock.nowUs() - unansweredUs);
    const own = {
      process: this.#process,
      stamp,
      suspects: [...this.#missed.keys()],
      view: '',
      links,
      retainedBytes: retained.tombstoneBytes + retained.elementBytes,
      retainBytesMax: this.node.options.retainBytesMax,
      round: this.#round,
    };
    this.#reports.set(membership.self.id, own);
    this.node.site.isShortOfSpace = own.retainedBytes > own.retainBytesMax / 2;
    own.view = this.#updateView();
    for (const [site, sender] of this.log.senders) {
      links.set(site, {
        ...sender.progress,
        done: Math.min(this.log.barrier, sender.doneUpTo()),
        isConnected: this.isConnected(site),
        verifiedAt: sender.verifiedAt,
        isRepairing: sender.isRepairing,
      });
      this.#updateProgress(sender);
      sender.isSiteRepairing = [...this.#reports.values()].some(
        (report) => report !== own && report.links.get(site)?.isRepairing,
      );
    }
    for (const { id } of peers.values()) {
      if (this.#inFlight.has(id)) continue;
      this.#inFlight.add(id);
      void rpc
        .call(id, calls.report, own)
        .catch(asLinkError)
        .then(() => this.#inFlight.delete(id));
    }
  }

  #updateView(): string {
    const ids = this.node.membership
      .nodes()
      .map(({ id }) => id)
      .sort();
    const reports = [...this.#reports.values()];
    this.silentNodes = ids.filter((id) => !this.#reports.has(id));
    const suspects = new Set([...this.silentNodes, ...reports.flatMap((report) => report.suspects)]);
    const states = ids.map((id) => `${id} ${this.#reports.get(id)?.process} ${suspects.has(id)}`).join();
    this.log.suspects = suspects;
    this.log.barrier = Math.min(...reports.map(({ stamp }) => stamp));
    if (states !== this.#states) {
      this.log.replay();
      this.#states = states;
      this.hurry();
      this.#view = createHash('sha256').update(states).digest('base64');
    }
    return this.#view;
  }

  #updateProgress({ progress, site }: Sender): void {
    // W silent nodes could hold an acknowledged write that no other node has.
    const isComplete = this.node.keyspaces.rows().every(({ w }) => this.silentNodes.length < w);
    let done = isComplete ? Number.POSITIVE_INFINITY : 0;
    for (const { links, view } of this.#reports.values()) {
      const link = links.get(site);
      done = Math.min(done, view === this.#view ? (link?.done ?? 0) : 0);
      Object.assign(progress, joinProgress(progress, link));
    }
    progress.sent = Math.max(progress.sent, done);
  }
}
