/** Links a new site. One node of the lowest-numbered site decides, after it has surveyed every node of every site. */
import type { ValueOf } from '../bytes/codecs.js';
import type { PeerAddress } from '../ports/transport.js';
import { joinStates } from '../replicated-config/databases/database-state.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Partition } from '../ring/slots.js';
import { ACTOR_BYTES, readActor } from '../versioning/actor.js';
import type { SiteId } from '../versioning/site-groups.js';
import type { Greeting, SiteCalls, Survey } from './calls.js';
import type { Greetings } from './greetings.js';
import { SITES_MAX } from './limits.js';
import type { Mesh } from './mesh.js';
import { invoke, LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';
import { type SiteEntry, UNLINKED } from './site-state.js';

type JoinRequest = ValueOf<SiteCalls['join']['request']>;

export class Admission {
  #isAdmitting = false;

  /** `obstacle` returns the reason why this node's configuration rules out a link, if any. */
  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly greetings: Greetings,
    private readonly databases: Pick<Databases, 'current' | 'unswept'>,
    private readonly obstacle: () => string | undefined,
  ) {
    const { calls, membership, registry, rpc } = node;
    rpc.on(calls.survey, () => this.#surveyNode());
    rpc.on(calls.join, (request) => this.#exclusively(() => this.#admit(request)));
    mesh.on(calls.survey, () => this.survey());
    mesh.handlers.on(calls.join, (request) => {
      if (registry.lowestSite !== registry.state.id) return mesh.call(registry.lowestSite, calls.join, request);
      return rpc.call(
        membership
          .nodes()
          .map(({ id }) => id)
          .sort()[0],
        calls.join,
        request,
      );
    });
  }

  /** Links this site to the one at `address`. Rejects with `LinkError`. */
  join(address: PeerAddress, merges: boolean): Promise<void> {
    const { calls, hybridClock, registry } = this.node;
    return this.#exclusively(async () => {
      if (registry.links.size > 0) throw new LinkError('this site already has links: add the link at the new site');
      const survey = await this.survey();
      const connection = await this.mesh.dial(address);
      const greeting = await invoke(connection.send, calls.join, { survey, merges }).finally(() =>
        connection.close('done'),
      );
      hybridClock.observe(registry.state.since);
      await registry.update({
        ...UNLINKED,
        since: hybridClock.next(),
        id: greeting.to,
        table: greeting.table,
        homes: greeting.homes,
      });
      await this.greetings.accept(greeting);
    });
  }

  /** Rejects with `LinkError` unless all nodes of this site answer and agree. */
  async survey(): Promise<Survey> {
    const { calls, membership, rpc } = this.node;
    const all = await Promise.all(membership.nodes().map(({ id }) => rpc.call(id, calls.survey, null)));
    const [first] = all;
    if (all.some(({ name, settings }) => name !== first.name || settings !== first.settings))
      throw new LinkError(`the nodes of ${first.name} differ in their site name or settings`);
    return {
      ...first,
      addresses: all.flatMap(({ addresses }) => addresses),
      hasRows: all.some(({ hasRows }) => hasRows),
      databases: all.map(({ databases }) => databases).reduce(joinStates),
    };
  }

  refusal({ survey: joiner, merges }: JoinRequest, site: Survey): string | undefined {
    if (joiner.name === site.name) return `a site is already named ${site.name}`;
    if (joiner.settings !== site.settings)
      return `${joiner.name} has ${joiner.settings}, but ${site.name} has ${site.settings}`;
    for (const [one, other] of [
      [joiner, site],
      [site, joiner],
    ]) {
      if (other.hasRows && joinStates(other.databases, one.databases) !== other.databases)
        return `a past flush or swap at ${one.name} could delete or move the keys of ${other.name}`;
    }
    if (joiner.hasRows && site.hasRows && !merges)
      return `both ${joiner.name} and ${site.name} have data, and no merge was requested`;
    return undefined;
  }

  #surveyNode(): Survey {
    const { options, replica, routes } = this.node;
    const { partitionCount } = routes;
    const isCounted = replica.warm && this.databases.unswept().length === 0;
    const obstacle = this.obstacle() ?? (isCounted ? undefined : 'is still counting its keys: try again');
    if (obstacle !== undefined) throw new LinkError(`${options.name} ${obstacle}`);
    const partitions = Array.from({ length: partitionCount }, (_, at) => at as Partition);
    return {
      name: options.name,
      partitionCount,
      addresses: [options.address],
      settings: this.greetings.settings,
      hasRows: partitions.some((partition) => !replica.counts.isEmpty(partition)),
      databases: this.databases.current,
    };
  }

  async #admit(request: JoinRequest): Promise<Greeting> {
    const { calls, hybridClock, registry } = this.node;
    if (registry.links.size + 1 >= SITES_MAX) throw new LinkError(`at most ${SITES_MAX} sites can be linked`);
    const others = Array.from(registry.links.keys(), (site) => this.mesh.call(site, calls.survey, null));
    const surveys = await Promise.all([this.survey(), ...others]);
    const refusal = surveys.map((site) => this.refusal(request, site)).find(Boolean);
    if (refusal !== undefined) throw new LinkError(refusal);
    if (registry.links.size === 0) {
      const own = this.#newEntry(surveys[0], 0);
      hybridClock.observe(registry.state.since);
      await registry.update({ ...UNLINKED, since: hybridClock.next(), id: own[0], table: new Map([own]) });
    }
    const taken = [...registry.state.table.values()].flatMap(({ number, isRemoved }) => (isRemoved ? [] : number));
    const free = Array.from({ length: SITES_MAX }, (_, at) => at).find((number) => !taken.includes(number));
    if (free === undefined) throw new LinkError('no site number is free');
    const added = this.#newEntry(request.survey, free);
    await registry.update({ table: new Map([added]) });
    return this.greetings.greetingFor(added[0]);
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
