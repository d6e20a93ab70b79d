/** Stores the site's state, and replicates it to the site's nodes (`QUERY_KIND.siteState`). */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import type { Store } from '../ports/store.js';
import { loadRow, rowKey } from '../replicated-config/config-row.js';
import {
  type QueryResult,
  ReplicatedState,
  type ReplicationDependencies,
} from '../replicated-config/replicated-state.js';
import type { SiteId } from '../versioning/actor.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import { LinkError } from './rpc.js';
import {
  FIRST_TOKEN,
  joinSiteStates,
  type LinkToken,
  linksOf,
  SITE_STATE,
  type SiteState,
  type SiteTable,
  UNLINKED,
} from './site-state.js';

const ROW_NAME = 'sites';

function decodeState(bytes: Buffer): SiteState | undefined {
  return tryDecode(() => decode(SITE_STATE, bytes));
}

export async function loadSiteState(store: Store): Promise<SiteState> {
  return (await loadRow(store, ROW_NAME, decodeState)) ?? UNLINKED;
}

export class SiteRegistry {
  links: SiteTable;
  readonly #state: ReplicatedState<SiteState>;

  constructor(
    deps: ReplicationDependencies,
    loaded: SiteState,
    private readonly onChange: () => void,
  ) {
    this.links = linksOf(loaded);
    this.#state = new ReplicatedState(deps, loaded, {
      name: 'site table',
      queryKind: QUERY_KIND.siteState,
      row: { key: rowKey(ROW_NAME), encode: (state) => encode(SITE_STATE, state) },
      join: joinSiteStates,
      syncWith: (peer) => void this.syncWith(peer),
      onMerged: () => this.#changed(),
    });
  }

  get state(): SiteState {
    return this.#state.current;
  }

  get number(): number {
    return this.state.table.get(this.state.id)?.number ?? 0;
  }

  /** The site that admits others and reaps tombstones. */
  get lowestSite(): SiteId {
    let [lowest, min] = [this.state.id, this.number];
    for (const [id, { number }] of this.links) if (number < min) [lowest, min] = [id, number];
    return lowest;
  }

  tokenFor(site: SiteId): LinkToken {
    return this.state.tokens.get(site) ?? FIRST_TOKEN;
  }

  /** Merges a change. Resolves once all reachable nodes have it on disk, or rejects with `LinkError`. */
  async update(change: Partial<SiteState>): Promise<void> {
    const joined = joinSiteStates(this.state, { ...this.state, ...change });
    if (joined === this.#state.stored) return;
    this.#state.current = joined;
    this.#changed();
    const failure = await this.#state.broadcast((peer) => this.syncWith(peer));
    if (failure !== undefined) throw new LinkError('a node could not store the site table');
  }

  async remove(site: SiteId): Promise<void> {
    const entry = this.state.table.get(site);
    if (entry !== undefined) await this.update({ table: new Map([[site, { ...entry, isRemoved: true }]]) });
  }

  /** Exchanges the state with a peer. Resolves to whether the peer has stored it. */
  syncWith(peer: Peer): Promise<QueryResult<boolean>> {
    return this.#state.query(
      peer,
      () => encode(SITE_STATE, this.state),
      (body) => {
        const received = decodeState(body);
        if (received !== undefined && this.#state.merge(received, peer.id)) void this.#state.save();
        return received !== undefined;
      },
    );
  }

  readonly answer: QueryResponder = (from, body, respond) => {
    const received = decodeState(body);
    if (received === undefined) return respond(Buffer.alloc(0));
    this.#state.merge(received, from);
    void this.#state.save().then((error) => respond(error ? Buffer.alloc(0) : encode(SITE_STATE, this.state)));
  };

  stop(): Promise<void> {
    return this.#state.stop();
  }

  #changed(): void {
    this.links = linksOf(this.state);
    this.onChange();
  }
}
