/** Passes the rows and offers that arrive over a link to the leaders of their keys. */

import { withTimeout } from '../background/deadline.js';
import { Semaphore } from '../background/semaphore.js';
import { addTo } from '../bytes/add-to.js';
import { decode } from '../bytes/codecs.js';
import type { LinkMerges } from '../executor/link-merges.js';
import { leaderOf } from '../quorum/key-placement.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Candidate } from '../repair/tombstones/reap-request.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { SiteId } from '../versioning/actor.js';
import { versionFingerprint } from '../versioning/encoded.js';
import { CALL_TIMEOUT_MS, MERGE_RETRY_MS, MERGE_TRIES_MAX, MERGING_BYTES_MAX, MERGING_HOLD_MS } from './limits.js';
import type { Mesh } from './mesh.js';
import { asLinkError, type Call, LinkError } from './rpc.js';
import type { Sender } from './sender.js';
import type { SiteNode } from './site-node.js';

export class Receiver {
  readonly #merging = new Semaphore(MERGING_BYTES_MAX);

  constructor(
    private readonly node: SiteNode,
    mesh: Mesh,
    merges: Pick<LinkMerges, 'merge'>,
    private readonly senders: ReadonlyMap<SiteId, Sender>,
  ) {
    const { calls, rpc } = node;
    mesh.on(calls.mergeEncoded, (bytes, from) => this.#admit(bytes, from));
    mesh.on(calls.offer, (versions) => this.#atLeaders(calls.offer, versions));
    rpc.on(calls.merge, async (rows) => ((await merges.merge(rows)) === undefined ? [] : addressesOf(rows)));
    rpc.on(calls.offer, async (versions) => {
      const held = await Promise.all(versions.map((version) => this.#holds(version)));
      return addressesOf(versions.filter((_, at) => !held[at]));
    });
  }

  /** Batches wait here in order. A link's whole window could delay the requests between nodes until they time out. */
  async #admit(bytes: Buffer, from: SiteId): Promise<readonly Address[]> {
    const { calls, world } = this.node;
    const untilUs = world.clock.monotonicUs() + CALL_TIMEOUT_MS * 1000;
    await this.#merging.acquire(bytes.length);
    try {
      // The sender has given up, and stale rows could resurrect deleted keys.
      if (world.clock.monotonicUs() > untilUs) throw new LinkError('the site is overloaded');
      const merged = this.merge(decode(calls.merge.request, bytes), from);
      await withTimeout(world.timers, MERGING_HOLD_MS, merged.catch(asLinkError));
      return merged;
    } finally {
      this.#merging.release(bytes.length);
    }
  }

  /** Resolves to the refused rows. */
  async merge(rows: readonly FinalRow[], from: SiteId): Promise<readonly Address[]> {
    let left = rows;
    for (let tries = 1; ; tries++) {
      const link = this.senders.get(from);
      if (link === undefined) throw new LinkError('the sites are not linked');
      const refused = await this.#atLeaders(this.node.calls.merge, left);
      link.stats.rowsReceived += left.length - refused.length;
      if (refused.length === 0 || tries === MERGE_TRIES_MAX || !(await this.node.pause.sleep(MERGE_RETRY_MS)))
        return refused;
      const names = new Set(refused.map(({ name }) => name));
      left = left.filter(({ address }) => names.has(address.name));
    }
  }

  /** Resolves to the addresses that the leaders return, and to those whose leader does not answer. */
  async #atLeaders<Row extends { readonly address: Address }>(
    call: Call<readonly Row[], readonly Address[]>,
    rows: readonly Row[],
  ): Promise<Address[]> {
    const byLeader = new Map<NodeId | undefined, Row[]>();
    for (const row of rows) addTo(byLeader, leaderOf(this.node, row.address.owner)?.id, row);
    const responses = Array.from(byLeader, async ([leader, part]) => {
      const response = await this.node.rpc.call(leader, call, part).catch(asLinkError);
      return response instanceof LinkError ? addressesOf(part) : response;
    });
    return (await Promise.all(responses)).flat();
  }

  #holds({ address, fingerprint }: Candidate): Promise<boolean> {
    return new Promise((resolve) => {
      this.node.replica.readWithoutCaching(address, {
        loaded: (_failure, object) => resolve(object !== undefined && versionFingerprint(object) === fingerprint),
      });
    });
  }
}

function addressesOf(rows: readonly { readonly address: Address }[]): Address[] {
  return rows.map(({ address }) => address);
}
