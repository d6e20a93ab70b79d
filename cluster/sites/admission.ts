/** Links a new site. One node of the lowest-numbered site decides, after it has surveyed every node of every site. */

import type { ValueOf } from '../bytes/codecs.js';
import type { PlacementPatterns } from '../placement/placement-patterns.js';
import type { PeerAddress } from '../ports/transport.js';
import type { MerkleForest } from '../repair/anti-entropy/merkle-forest.js';
import { EMPTY_CONFIG, joinConfig } from '../replicated-config/config-state.js';
import { firstFlushedUpTo, joinStates } from '../replicated-config/databases/database-state.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Partition } from '../ring/slots.js';
import type { SiteId } from '../versioning/actor.js';
import { ACTOR_BYTES, readActor } from '../versioning/actor.js';
import type { SiteCalls, SiteSummary, Survey } from './calls.js';
import type { SiteConnection } from './connection.js';
import type { Greetings } from './greetings.js';
import { SITES_MAX } from './limits.js';
import type { Mesh } from './mesh.js';
import { asLinkError, ignoreUnknownCall, invoke, LinkError } from './rpc.js';
import { areSameSettings, differInPatterns, strictPrefixes } from './settings.js';
import { lostEntry, type SharedConfigs, withDigests } from './shared-config.js';
import type { SiteNode } from './site-node.js';
import { SitePatterns } from './site-patterns.js';
import { type Home, NO_SITE, type SiteEntry, UNLINKED } from './site-state.js';

type JoinRequest = ValueOf<SiteCalls['join']['request']>;
type Admitted = ValueOf<SiteCalls['join']['response']>;

const OTHERS_ARE_OLDER = 'the linked sites must finish their upgrade to release 1.1.0 or later first';
const PATTERNS_IN_USE =
  '. Both have used their placement patterns: start the new site on empty directories, and link it before clients connect';

export interface AdmissionDependencies extends SharedConfigs {
  readonly patterns: PlacementPatterns;
  readonly databases: Databases;
  readonly forest: MerkleForest;
  /** Returns the reason why this node's configuration rules out a link, if any. */
  obstacle(): string | undefined;
}

function refuseOldSite({ survey }: JoinRequest): never {
  throw new LinkError(`${survey.name} runs an older release or has not finished its upgrade: upgrade it first`);
}

export class Admission {
  readonly #patterns: SitePatterns;
  #isAdmitting = false;

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly greetings: Greetings,
    private readonly deps: AdmissionDependencies,
  ) {
    const { calls, membership, registry, rpc } = node;
    this.#patterns = new SitePatterns(node, mesh, deps.patterns);
    rpc.on(calls.survey, () => this.#surveyNode());
    mesh.on(calls.survey, () => this.survey());
    rpc.on(calls.join, (request) => this.#exclusively(() => this.#admit(request)));
    mesh.handlers.on(calls.join, async (request, from) => {
      // A linked site has only passed the request on.
      if (from.site === undefined) {
        await this.#checkTypes(request, from);
        await this.#checkIndexes(request, from);
      }
      if (registry.lowestSite !== registry.state.id) return mesh.call(registry.lowestSite, calls.join, request);
      const [first] = membership
        .nodes()
        .map(({ id }) => id)
        .sort();
      return rpc.call(first, calls.join, request);
    });
    rpc.on(calls.oldJoin, refuseOldSite);
    mesh.handlers.on(calls.oldJoin, refuseOldSite);
  }

  /** Links this site to the one at `address`. Rejects with `LinkError`. */
  join(address: PeerAddress, merges: boolean): Promise<SiteSummary[]> {
    const { hybridClock, registry } = this.node;
    return this.#exclusively(async () => {
      const linked = Array.from(registry.links.values(), ({ name }) => name).join(', ');
      if (linked !== '')
        throw new LinkError(`this site already has links, to ${linked}: add another link at the new site`);
      await this.survey();
      const connection = await this.mesh.dial(address);
      const { greeting, sites } = await this.#request(connection, merges).finally(() => connection.close('done'));
      hybridClock.observe(registry.state.since);
      await registry.update({
        ...UNLINKED,
        since: hybridClock.next(),
        id: greeting.to,
        table: greeting.table,
        homes: greeting.homes,
      });
      await this.greetings.accept(greeting);
      return [...sites];
    });
  }

  /** Rejects with `LinkError` unless all nodes of this site answer and agree. */
  async survey(): Promise<Survey> {
    const { calls, membership, rpc } = this.node;
    const all = await Promise.all(membership.nodes().map(({ id }) => rpc.call(id, calls.survey, null)));
    const [first] = all;
    if (all.some(({ name, settings }) => name !== first.name || !areSameSettings(settings, first.settings)))
      throw new LinkError(`the nodes of ${first.name} differ in their site name or settings`);
    return {
      ...first,
      addresses: all.flatMap(({ addresses }) => addresses),
      hasRows: all.some(({ hasRows }) => hasRows),
      hasSharedRows: all.some(({ hasSharedRows }) => hasSharedRows),
      keyCount: all.reduce((sum, { keyCount }) => sum + keyCount, 0),
      libraries: all.map(({ libraries }) => libraries).reduce((a, b) => joinConfig(a, b)),
      databases: all.map(({ databases }) => databases).reduce(joinStates),
    };
  }

  refusal({ survey: joiner, merges }: JoinRequest, site: Survey): string | undefined {
    if (joiner.name === site.name) return `a site is already named ${site.name}`;
    if (!areSameSettings(joiner.settings, site.settings)) {
      const remedy = differInPatterns(joiner.settings, site.settings) ? PATTERNS_IN_USE : '';
      return `${joiner.name} has ${joiner.settings}, but ${site.name} has ${site.settings}${remedy}`;
    }
    for (const [one, other] of [
      [joiner, site],
      [site, joiner],
    ]) {
      if (other.hasRows && joinStates(other.databases, one.databases) !== other.databases)
        return `a past flush or swap at ${one.name} could delete or move the keys of ${other.name}`;
      const library = lostEntry(other.libraries, one.libraries);
      if (library !== undefined)
        return `${one.name} would delete or replace the function library ${library} of ${other.name}: load it there again, or delete it`;
    }
    if (joiner.hasSharedRows && strictPrefixes(this.node.keyspaces).length > 0)
      return `${joiner.name} has strict keyspaces, which cannot be merged, so it must be empty to join`;
    if (joiner.hasSharedRows && site.hasSharedRows && !merges)
      return `both ${joiner.name} and ${site.name} have data: start with an empty site, or use --merge`;
    return undefined;
  }

  async #request({ send }: SiteConnection, merges: boolean): Promise<Admitted> {
    const { join } = this.node.calls;
    await this.#patterns.agreeWith(send);
    const survey = await this.survey();
    if (survey.hasRows) await this.mesh.versions.checkSites(send);
    const { greeting, sites } = await invoke(send, join, { survey, merges }).catch((error: unknown) => {
      throw asLinkError(error).message === `unknown call ${join.code}` ? new LinkError(OTHERS_ARE_OLDER) : error;
    });
    return { greeting, sites: [...sites, survey] };
  }

  /** Sites without data may link to an earlier release. They then create no keys of a type that it lacks. */
  async #checkTypes(request: JoinRequest, joiner: SiteConnection): Promise<void> {
    if (await this.mesh.versions.knowsTypes(joiner.send)) return;
    if ((await this.#surveyAll()).some(({ hasRows }) => hasRows)) refuseOldSite(request);
  }

  /** Surveys have no field for indexes, because earlier releases could not read it. */
  async #checkIndexes({ survey }: JoinRequest, joiner: SiteConnection): Promise<void> {
    const { calls, options } = this.node;
    const theirs = await invoke(joiner.send, calls.indexes, EMPTY_CONFIG).catch(ignoreUnknownCall);
    const flushes = { ...EMPTY_CONFIG, flushedUpTo: firstFlushedUpTo(survey.databases) };
    const joining = { name: survey.name, indexes: joinConfig(flushes, theirs ?? EMPTY_CONFIG) };
    const own = { name: options.name, indexes: this.deps.indexes.state };
    for (const [one, other] of [
      [joining, own],
      [own, joining],
    ]) {
      const index = lostEntry(other.indexes, one.indexes);
      if (index !== undefined)
        throw new LinkError(
          `${one.name} would drop or replace the index ${index} of ${other.name}: drop it there, and create it again if it is needed`,
        );
    }
  }

  /** This site's survey comes first. */
  #surveyAll(): Promise<Survey[]> {
    const { calls, registry } = this.node;
    const others = Array.from(registry.links.keys(), (site) => this.mesh.call(site, calls.survey, null));
    return Promise.all([this.survey(), ...others]);
  }

  #surveyNode(): Survey {
    const { options, replica, routes } = this.node;
    const { partitionCount } = routes;
    const { databases, forest, libraries } = this.deps;
    if (options.name === '') throw new LinkError('every node needs a site-name');
    const isCounted = replica.warm && databases.unswept().length === 0;
    const obstacle = this.deps.obstacle() ?? (isCounted ? undefined : 'is still counting its keys: try again');
    if (obstacle !== undefined) throw new LinkError(`${options.name} ${obstacle}`);
    const partitions = Array.from({ length: partitionCount }, (_, at) => at as Partition);
    const first = partitions.filter((partition) => routes.isFirst(partition));
    const keyCounts = Array.from({ length: replica.counts.dbEnd }, (_, db) => replica.counts.live(db, first));
    const used = partitions.filter((partition) => !replica.counts.isEmpty(partition));
    return {
      name: options.name,
      partitionCount,
      keyCount: keyCounts.reduce((sum, count) => sum + count, 0),
      addresses: options.address ? [options.address] : [],
      settings: this.greetings.settings,
      hasRows: used.length > 0,
      hasSharedRows: used.some((each) =>
        forest.ns.some((n) => forest.tree(n, each).keys > forest.localTree(n, each).keys),
      ),
      libraries: withDigests(libraries.state),
      databases: databases.current,
    };
  }

  async #admit(request: JoinRequest): Promise<Admitted> {
    const { registry } = this.node;
    const { name } = request.survey;
    if ([...registry.links.values()].some((site) => site.name === name))
      throw new LinkError(
        `a site is already named ${name}: to replace it, first run link remove ${name} --lost at a linked site`,
      );
    if (registry.links.size + 1 >= SITES_MAX) throw new LinkError(`at most ${SITES_MAX} sites can be linked`);
    const surveys = await this.#surveyAll();
    const refusal = surveys.map((site) => this.refusal(request, site)).find(Boolean);
    if (refusal !== undefined) throw new LinkError(refusal);
    if (registry.links.size === 0) await this.#becomeFirstSite(surveys[0]);
    const taken = [...registry.state.table.values()].flatMap(({ number, isRemoved }) => (isRemoved ? [] : number));
    const free = Array.from({ length: SITES_MAX }, (_, at) => at).find((number) => !taken.includes(number));
    if (free === undefined) throw new LinkError('no site number is free');
    const added = this.#newEntry(request.survey, free);
    await registry.update({ table: new Map([added]) });
    return { greeting: this.greetings.greetingFor(added[0]), sites: surveys };
  }

  /** Prepares a site without links for one. A site that had links before keeps its id and its homes. */
  #becomeFirstSite(survey: Survey): Promise<void> {
    const { hybridClock, keyspaces, registry } = this.node;
    const { state } = registry;
    const [newId, entry] = this.#newEntry(survey, registry.number);
    const [id, since] = state.id === NO_SITE ? [newId, hybridClock.next()] : [state.id, state.since];
    const table = new Map(Array.from(state.table, ([other, each]) => [other, { ...each, isRemoved: true }]));
    const homes = new Map<string, Home>();
    for (const prefix of strictPrefixes(keyspaces)) {
      const { term = 0, site = NO_SITE } = state.homes.get(prefix) ?? {};
      if (site === NO_SITE) homes.set(prefix, { term: term + 1, site: id, isActive: true });
    }
    return registry.update({ since, id, table: table.set(id, entry), homes });
  }

  #newEntry({ name, partitionCount, addresses }: Survey, number: number): [SiteId, SiteEntry] {
    const { hybridClock, world } = this.node;
    const entry = { version: hybridClock.next(), name, number, partitionCount, addresses, isRemoved: false };
    return [readActor(world.random.bytes(ACTOR_BYTES), 0), entry];
  }

  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isAdmitting) throw new LinkError('another link is being added');
    this.#isAdmitting = true;
    try {
      return await work();
    } finally {
      this.#isAdmitting = false;
    }
  }
}
