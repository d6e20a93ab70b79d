/** This node's connections to other sites. A node without a connection to a site relays through one that has. */

import { audit } from '../ports/log.js';
import type { Timer } from '../ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../ports/transport.js';
import type { NodeId } from '../ring/ring.js';
import type { SizeLimits } from '../size-limits.js';
import type { SiteId } from '../versioning/actor.js';
import { UNAUTHENTICATED_LINKS_MAX } from '../wire/limits.js';
import { LINK_REFUSED, RateLimitedLog } from '../wire/rate-limited-log.js';
import { FINALIZED_VERSION, type Greeting } from './calls.js';
import { type LinkEndpoint, SiteConnection } from './connection.js';
import type { Greetings } from './greetings.js';
import { PING_MS } from './limits.js';
import { LostLinks } from './lost-links.js';
import { asLinkError, type Call, CallHandlers, invoke, LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';
import { SiteSizes } from './site-sizes.js';
import { SiteVersions } from './site-versions.js';
import { checkUpgradeStage, serveUpgradeStage } from './upgrade-stage.js';

const NO_SECRET = 'no other node is connected, and this node has no link-secret-file';

export class Mesh {
  /** Handlers registered here directly also serve sites that have not greeted. */
  readonly handlers = new CallHandlers<SiteConnection>();
  /** Why the last attempt to connect to each site failed. */
  readonly failures = new Map<SiteId, { readonly state: 'down' | 'refused'; readonly reason: string }>();
  readonly lostLinks: LostLinks;
  readonly versions: SiteVersions;
  readonly #connections = new Set<SiteConnection>();
  readonly #dialling = new Set<SiteId>();
  readonly #endpoint: LinkEndpoint;
  readonly #sizes: SiteSizes;
  readonly #transport: Transport;
  readonly #quietLog: RateLimitedLog;
  #listener: Listener | undefined;
  #timer: Timer | undefined;

  constructor(
    private readonly node: SiteNode,
    private readonly greetings: Greetings,
    sizes: SizeLimits,
    private readonly relayFor: (site: SiteId) => NodeId | undefined,
  ) {
    const { calls, options, registry, rpc, world } = node;
    const { frameBytesMax } = sizes.current;
    this.#sizes = new SiteSizes(node, this, sizes);
    this.#endpoint = { world, options, frameBytesMax, handle: (bytes, from) => this.handlers.handle(bytes, from) };
    this.#transport = options.transport ?? world.transport;
    this.#quietLog = new RateLimitedLog(world.clock, world.log);
    this.versions = new SiteVersions(node, this);
    this.lostLinks = new LostLinks(node);
    rpc.on(calls.relay, ({ site, bytes }) => this.#sendDirectly(site, bytes));
    this.handlers.on(calls.greet, async (greeting, connection) => {
      this.lostLinks.inspect(greeting);
      if (greeting.to === registry.state.id && registry.state.table.get(greeting.from)?.isRemoved) return undefined;
      await this.#accept(greeting);
      // A dialler of release 1.1.0 answers the checks only after this response.
      if (connection.site === undefined && connection.greeted === undefined) void this.#use(connection, greeting.from);
      return greetings.greetingFor(greeting.from);
    });
    this.handlers.on(calls.valueBytesMax, this.#sizes.answer);
    this.handlers.on(FINALIZED_VERSION, this.versions.answer);
    serveUpgradeStage(node, this.handlers);
  }

  /** Also starts dialling the linked sites. */
  async listen(): Promise<void> {
    const { options, world } = this.node;
    this.#listener = options.listen && (await this.#transport.listen(options.listen, (link) => this.#admit(link)));
    this.#timer = world.timers.every(PING_MS, () => this.#maintain());
  }

  stop(): void {
    this.#timer?.stop();
    this.#listener?.close();
    for (const connection of this.#connections) connection.close('the node is stopping');
  }

  /** Serves a call for linked sites only. */
  on<Q, R>(call: Call<Q, R>, handler: (request: Q, from: SiteId) => R | Promise<R>): void {
    const serve = (request: Q, { site }: SiteConnection): R | Promise<R> => {
      if (site === undefined || !this.node.registry.links.has(site)) throw new LinkError('the sites are not linked');
      return handler(request, site);
    };
    this.handlers.on(call, (request, from) => from.greeted?.then(() => serve(request, from)) ?? serve(request, from));
  }

  isConnected(site: SiteId): boolean {
    return this.#connectionTo(site) !== undefined;
  }

  reaches(site: SiteId): boolean {
    return this.isConnected(site) || this.relayFor(site) !== undefined;
  }

  /** Rejects with `LinkError`, as do `greet` and `dial`. */
  call<Q, R>(site: SiteId, call: Call<Q, R>, request: Q): Promise<R> {
    const { calls, rpc } = this.node;
    const relay = this.isConnected(site) ? undefined : this.relayFor(site);
    return invoke(
      (bytes) => (relay ? rpc.call(relay, calls.relay, { site, bytes }) : this.#sendDirectly(site, bytes)),
      call,
      request,
    );
  }

  /** Resolves once both sites have stored what they share. */
  async greet(site: SiteId, connection?: SiteConnection): Promise<void> {
    const { calls, registry } = this.node;
    const own = this.greetings.greetingFor(site);
    const response = await (connection ? invoke(connection.send, calls.greet, own) : this.call(site, calls.greet, own));
    if (response !== undefined) return this.#accept(response);
    if (own.from === registry.state.id) await registry.update({ removedBy: [site] });
    throw new LinkError('this site was removed');
  }

  /** Rejects with a `LinkError` that names a site that has failed. */
  async greetAll(): Promise<void> {
    const greetings = Array.from(this.node.registry.links, ([site, { name }]) =>
      this.greet(site).catch((error: unknown) => {
        const { message } = asLinkError(error);
        throw new LinkError(message.startsWith(`site ${name} `) ? message : `site ${name}: ${message}`);
      }),
    );
    await Promise.all(greetings);
  }

  /** Connects to a site that is not linked yet. Fails unless its advertised address works, which the link would use. */
  async dial(address: PeerAddress): Promise<SiteConnection> {
    const connection = await this.#open(address);
    if (connection.error !== undefined) throw new LinkError(dialErrorText(connection, address));
    const { name, addresses = [] } = connection.listener ?? {};
    if (name === this.node.options.name) {
      connection.close('done');
      throw new LinkError(`a site is already named ${name}: give another site's address, or change site-name`);
    }
    const advertised = addresses.find((each) => addressText(each) !== addressText(address));
    if (advertised === undefined) return connection;
    const probe = await this.#open(advertised);
    const reason = probe.error?.message ?? `it leads to site ${probe.listener?.name}`;
    probe.close('done');
    if (probe.listener?.name === name) return connection;
    connection.close('done');
    throw new LinkError(
      `${name} advertises ${addressText(advertised)}, which does not work from here (${reason}): set link-address at its nodes, for example to ${addressText(address)}`,
    );
  }

  /** Resolves when the handshake has succeeded or failed. */
  async #open(address: PeerAddress): Promise<SiteConnection> {
    const connection = this.#add(true, (events) => this.#transport.dial(address, events));
    await connection.ready;
    return connection;
  }

  #admit(link: Link): SiteConnection {
    const unauthenticated = [...this.#connections].filter((each) => !each.isAuthenticated && each.error === undefined);
    if (unauthenticated.length >= UNAUTHENTICATED_LINKS_MAX) unauthenticated[0].close('too many handshakes');
    const connection = this.#add(false, () => link);
    void connection.ready.then(() => {
      if (!connection.isMisconfigured) return;
      const reason = `${connection.error?.message}`;
      this.#quietLog.warn(
        reason,
        { ...audit(undefined, link.remoteAddress, LINK_REFUSED), reason },
        'a link was refused',
      );
    });
    return connection;
  }

  #add(isDialler: boolean, open: (events: LinkEvents) => Link): SiteConnection {
    const connection = new SiteConnection(this.#endpoint, isDialler, open);
    this.#connections.add(connection);
    return connection;
  }

  async #accept(greeting: Greeting): Promise<void> {
    const refusal = this.greetings.refusal(greeting);
    if (refusal !== undefined) throw new LinkError(refusal);
    await this.greetings.accept(greeting);
  }

  /** Makes the connection one to `site` once `greeting` and the checks have succeeded, and closes it otherwise. */
  #use(connection: SiteConnection, site: SiteId, greeting?: Promise<void>): Promise<unknown> {
    const check = async (): Promise<void> => {
      await greeting;
      await checkUpgradeStage(this.node, connection.send);
      const { name } = this.node.registry.links.get(site) ?? {};
      if (!this.isConnected(site)) this.node.world.log.info({ site: name }, 'the link to a site is up');
      connection.site = site;
      this.failures.delete(site);
      void this.#sizes.ask(site);
      this.versions.recheck();
    };
    connection.greeted = check()
      .catch((error: unknown) => this.#refuse(connection, site, asLinkError(error).message))
      .finally(() => {
        connection.greeted = undefined;
      });
    return connection.greeted;
  }

  #refuse(connection: SiteConnection, site: SiteId, reason: string): void {
    this.#fail(site, connection.error === undefined || connection.isMisconfigured ? 'refused' : 'down', reason);
    connection.close(reason);
  }

  /** Always the oldest connection, so that batches arrive in order. */
  #connectionTo(site: SiteId): SiteConnection | undefined {
    for (const each of this.#connections) if (each.site === site && each.error === undefined) return each;
    return undefined;
  }

  #sendDirectly(site: SiteId, bytes: Buffer): Promise<Buffer> {
    const name = this.node.registry.state.table.get(site)?.name;
    return this.#connectionTo(site)?.send(bytes) ?? Promise.reject(new LinkError(`site ${name} is unreachable`));
  }

  #maintain(): void {
    const { registry } = this.node;
    for (const connection of this.#connections) {
      const { site } = connection;
      if (site !== undefined && !registry.links.has(site)) connection.close('the link was removed');
      connection.check();
      if (connection.error === undefined) continue;
      this.#connections.delete(connection);
      if (site !== undefined) this.#fail(site, 'down', connection.error.message);
    }
    this.#sizes.recheck();
    this.versions.recheck();
    this.connectAll();
  }

  /** Dials the sites to which this node has no connection. */
  connectAll(): void {
    const { options, registry, world } = this.node;
    const hasSecret = options.secrets.length > 0;
    for (const [site, { addresses }] of registry.links) {
      if (this.isConnected(site) || this.#dialling.has(site)) continue;
      if (!hasSecret) this.failures.set(site, { state: 'down', reason: NO_SECRET });
      else if (addresses.length > 0) void this.#connect(site, addresses[world.random.below(addresses.length)]);
    }
  }

  async #connect(site: SiteId, address: PeerAddress): Promise<void> {
    this.#dialling.add(site);
    const connection = await this.#open(address);
    if (connection.error !== undefined) this.#refuse(connection, site, dialErrorText(connection, address));
    else await this.#use(connection, site, this.greet(site, connection));
    this.#dialling.delete(site);
  }

  /** Logs the start of an outage once, and refusals periodically, because they need an operator. */
  #fail(site: SiteId, state: 'down' | 'refused', reason: string): void {
    const { pause, registry, world } = this.node;
    if (this.isConnected(site) || pause.isStopped) return;
    const fields = { site: registry.state.table.get(site)?.name, reason };
    if (state === 'refused') this.#quietLog.warn(site, fields, 'the link to a site is refused');
    else if (!this.failures.has(site)) world.log.warn(fields, 'the link to a site is down');
    this.failures.set(site, { state, reason });
  }
}

function addressText({ host, port }: PeerAddress): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

function dialErrorText({ awaitsHello, error, isMisconfigured }: SiteConnection, address: PeerAddress): string {
  const hint = awaitsHello && !isMisconfigured ? '; it may not be a link port' : '';
  return `cannot connect to ${addressText(address)}: ${error?.message}${hint}`;
}
