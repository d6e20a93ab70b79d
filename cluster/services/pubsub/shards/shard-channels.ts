/** Connects the parts of the shard channel directory (`README.md`), and serves its requests. */

import { tryDecode } from '../../../bytes/byte-fields.js';
import { chunksByBytes } from '../../../bytes/chunks.js';
import { decode, encode } from '../../../bytes/codecs.js';
import type { World } from '../../../ports/world.js';
import type { NodeId } from '../../../ring/ring.js';
import type { QueryResponder } from '../../../wire/queries.js';
import { ENTRY_BYTES, LIST_PATTERN_BYTES_MAX, PAGE_BYTES_MAX } from '../limits.js';
import type { Compile } from '../topics.js';
import { Audiences } from './audiences.js';
import type { Homes } from './homes.js';
import { Registrar, type RegistrarDependencies } from './registrar.js';
import { Registry } from './registry.js';
import {
  ask,
  type ChannelCount,
  LISTINGS,
  type Listing,
  PAGE,
  type Page,
  SHARD_REQUEST,
  type ShardRequest,
  WATCHERS,
} from './shard-messages.js';
import { Watchers } from './watchers.js';

const REJECTED = Buffer.alloc(0);
const DONE = Buffer.of(1);

export interface LocalChannels extends Pick<RegistrarDependencies, 'process' | 'counts' | 'announce'> {
  countOf(channel: string): number;
  readonly compile: Compile;
}

export class ShardChannels {
  readonly registrar: Registrar;
  readonly audiences: Audiences;
  readonly registry: Registry;
  readonly #watchers: Watchers;

  constructor(
    world: Pick<World, 'clock' | 'timers'>,
    private readonly homes: Homes,
    private readonly local: LocalChannels,
  ) {
    this.#watchers = new Watchers(world.timers);
    this.registry = new Registry(homes);
    this.registrar = new Registrar({ ...local, timers: world.timers, homes, watchers: this.#watchers });
    this.audiences = new Audiences(world, homes, this.registry);
  }

  /** Call when a peer is added or removed, or its reachability changes. */
  linkChanged(): void {
    this.registrar.markOutdated();
    this.audiences.reset();
  }

  /**
   * Resolves to the subscriber counts of the shard channels on the other reachable nodes. Channels that do not match
   * `wanted` may be omitted. Never rejects.
   */
  async survey(wanted?: string): Promise<ReadonlyMap<string, number>> {
    const pattern = (wanted?.length ?? 0) <= LIST_PATTERN_BYTES_MAX ? wanted : undefined;
    const totals = new Map<string, number>();
    await this.homes.askRegistrants(async ({ peer }) => {
      for (let after: string | undefined, hasMore = true; hasMore;) {
        const page: Page | undefined = await ask(peer, { kind: 'list', after, pattern }, PAGE);
        for (const { name, count } of page?.counts ?? []) addCount(totals, name, count);
        after = page?.counts.at(-1)?.name;
        hasMore = page?.hasMore === true && after !== undefined;
      }
    });
    return this.#withAnnounced(totals);
  }

  /** The result of `survey`, if it needs no other node. */
  knownSurvey(): ReadonlyMap<string, number> | undefined {
    return this.homes.registrants().length === 0 ? this.#withAnnounced(new Map()) : undefined;
  }

  #withAnnounced(totals: Map<string, number>): Map<string, number> {
    for (const { peer, topics } of this.homes.neighbours.values()) {
      if (!peer.reachable()) continue;
      for (const name of topics.names('shard')) addCount(totals, name, topics.receivers('shard', name));
    }
    return totals;
  }

  /** Serves `QUERY_KIND.shardChannels`. */
  readonly answer: QueryResponder = (from, body, respond) => {
    const request = tryDecode(() => decode(SHARD_REQUEST, body));
    respond(request === undefined ? REJECTED : this.#serve(from, request));
  };

  stop(): void {
    this.#watchers.stop();
    this.audiences.stop();
  }

  #serve(from: NodeId, request: ShardRequest): Buffer {
    switch (request.kind) {
      case 'register':
        return this.registry.register(from, request) ? DONE : REJECTED;
      case 'change': {
        if (!this.registry.change(from, request.epoch, request.counts)) return REJECTED;
        const watchers = request.counts.map(({ name }) => this.#watchers.of(name));
        return encode(WATCHERS, watchers);
      }
      case 'lookUp': {
        // A direct lookup shows that some home cannot answer for all nodes.
        if (request.isDirect && this.registrar.epoch !== 0) this.registrar.renewIfOutdated();
        const listings = request.channels.map((channel) => this.#lookUp(from, channel));
        return encode(LISTINGS, listings);
      }
      case 'invalidate':
        for (const channel of request.channels) this.audiences.invalidate(channel);
        return DONE;
      case 'list': {
        const matches = request.pattern === undefined ? () => true : this.local.compile(request.pattern);
        const counts = [...this.local.counts()].filter(({ name }) => matches(name));
        return encode(PAGE, pageOf(counts, request.after));
      }
    }
  }

  #lookUp(from: NodeId, channel: string): Listing {
    const { homes } = this;
    this.#watchers.add(channel, from);
    const { counts, digest } = this.registry.listing(channel, homes.partitionOf(channel), from);
    const count = this.local.countOf(channel);
    if (count > 0) counts.set(homes.self, count);
    return { counts, digest: digest + this.registrar.epoch };
  }
}

function addCount(totals: Map<string, number>, name: string, count: number): void {
  totals.set(name, (totals.get(name) ?? 0) + count);
}

/** Pages are in the order of names, so that changes between them neither hide nor repeat other channels. */
function pageOf(all: readonly ChannelCount[], after: string | undefined): Page {
  const left = after === undefined ? all : all.filter(({ name }) => name > after);
  const bytesOf = ({ name }: ChannelCount): number => ENTRY_BYTES + name.length;
  if (left.reduce((sum, count) => sum + bytesOf(count), 0) <= PAGE_BYTES_MAX) return { hasMore: false, counts: left };
  const sorted = left.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const [counts] = chunksByBytes(sorted, bytesOf, PAGE_BYTES_MAX);
  return { hasMore: counts.length < left.length, counts };
}
