import type { ClusterNode } from '../../../cluster/node.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import type { Host } from './host.js';

const FILE_NAME = 'lost-peers';
/** A node id and a Unix time in ms. */
const LINE = /^(\S+) (\d{1,15})\n/gm;

type ObservedNode = Pick<ClusterNode, 'peers' | 'clock'>;

/**
 * When this node last heard from each peer that it has lost. A file in the data directory keeps the times across
 * restarts. They are only displayed, so the file is not synced, and damage to it is ignored.
 */
export class LostPeers {
  readonly #lastHeardMs: Map<string, number>;
  #saved = Promise.resolve();
  #isSaveQueued = false;
  #isClosed = false;

  constructor(
    private readonly node: ObservedNode,
    private readonly host: Host,
    private readonly log: Log,
  ) {
    this.#lastHeardMs = readTimes(host);
    node.peers.onAdded((peer) => {
      this.#observe(peer);
      peer.onReachableChange(() => this.#observe(peer));
    });
  }

  /** Omits a peer that went down while this node was not running. */
  all(): (readonly [id: string, lastHeardMs: number])[] {
    return [...this.node.peers.values()].flatMap(({ id }) => {
      const ms = this.#lastHeardMs.get(id);
      return ms === undefined ? [] : [[id, ms] as const];
    });
  }

  /** Call before this node closes its links, which says nothing about its peers. */
  close(): void {
    this.#isClosed = true;
  }

  #observe(peer: Peer): void {
    if (this.#isClosed) return;
    const silenceMs = peer.silenceMs();
    if (peer.reachable()) {
      if (this.#lastHeardMs.delete(peer.id)) this.#queueSave();
    } else if (silenceMs !== undefined) {
      this.#lastHeardMs.set(peer.id, Math.round(this.node.clock.nowMs() - silenceMs));
      this.#queueSave();
    }
  }

  #queueSave(): void {
    if (this.#isSaveQueued) return;
    this.#isSaveQueued = true;
    this.#saved = this.#saved.then(() => this.#save());
  }

  async #save(): Promise<void> {
    this.#isSaveQueued = false;
    const lines = this.all().map(([id, ms]) => `${id} ${ms}\n`);
    try {
      await this.host.replaceFile(FILE_NAME, lines.join(''));
    } catch (error) {
      this.log.debug({ reason: String(error) }, 'could not save when peers were lost');
    }
  }
}

function readTimes(host: Host): Map<string, number> {
  try {
    return new Map(Array.from(host.readFile(FILE_NAME).matchAll(LINE), ([, id, ms]) => [id, Number(ms)]));
  } catch {
    return new Map();
  }
}
