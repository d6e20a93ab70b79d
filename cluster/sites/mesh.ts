/** This node's connections to other sites. A node without a connection to a site relays through one that has. */

import type { Timer } from '../ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress } from '../ports/transport.js';
import type { NodeId } from '../ring/ring.js';
import type { SiteId } from '../versioning/site-groups.js';
import { UNAUTHENTICATED_LINKS_MAX } from '../wire/limits.js';
import type { Greeting } from './calls.js';
import { type LinkEndpoint, SiteConnection } from './connection.js';
import type { Greetings } from './greetings.js';
import { PING_MS } from './limits.js';
import { asLinkError, type Call, CallHandlers, invoke, LinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

export class Mesh {
  /** Handlers registered here directly also serve sites that have not greeted. */
  readonly handlers = new CallHandlers<SiteConnection>();
  /** Why the last attempt to connect to each site failed. */
  readonly failures = new Map<SiteId, { readonly state: 'down' | 'refused'; readonly reason: string }>();
  readonly #connections = new Set<SiteConnection>();
  readonly #dialling = new Set<SiteId>();
  readonly #endpoint: LinkEndpoint;
  #listener: Listener | undefined;
  #timer: Timer | undefined;

  constructor(
    private readonly node: SiteNode,
    private readonly greetings: Greetings,
    frameBytesMax: number,
    private readonly relayFor: (site: SiteId) => NodeId | undefined,
  ) {
    const { calls, options, registry, rpc, world } = node;
    this.#endpoint = {
      world,
      secrets: options.secrets,
      frameBytesMax,
      handle: (bytes, from) => this.handlers.handle(bytes, from),
    };
    rpc.on(calls.relay, ({ site, bytes }) => this.#sendDirectly(site, bytes));
    this.handlers.on(calls.greet, async (greeting, connection) => {
      if (greeting.to === registry.state.id && registry.state.table.get(greeting.from)?.isRemoved) return undefined;
      await this.#accept(greeting, connection);
      return greetings.greetingFor(greeting.from);
    });
  }

  async listen(): Promise<void> {
    const { options, world } = this.node;
    this.#listener = await world.transport.listen(options.address, (link) => {
      const unauthenticated = [...this.#connections].filter(
        (each) => !each.isAuthenticated && each.error === undefined,
      );
      if (unauthenticated.length >= UNAUTHENTICATED_LINKS_MAX) unauthenticated[0].close('too many handshakes');
      return this.#add(false, () => link);
    });
    this.#timer = world.timers.every(PING_MS, () => this.#maintain());
  }

  stop(): void {
    this.#timer?.stop();
    this.#listener?.close();
    for (const connection of this.#connections) connection.close('the node is stopping');
  }

  /** Serves a call for linked sites only. */
  on<Q, R>(call: Call<Q, R>, handler: (request: Q, from: SiteId) => R | Promise<R>): void {
    this.handlers.on(call, (request, { site }) => {
      if (site === undefined || !this.node.registry.links.has(site)) throw new LinkError('the sites are not linked');
      return handler(request, site);
    });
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
    if (response !== undefined) return this.#accept(response, connection);
    if (own.from === registry.state.id) await registry.update({ removedBy: [site] });
    throw new LinkError('this site was removed');
  }

  async dial(address: PeerAddress): Promise<SiteConnection> {
    const connection = this.#add(true, (events) => this.node.world.transport.dial(address, events));
    await connection.ready;
    if (connection.error !== undefined) throw connection.error;
    return connection;
  }

  #add(isDialler: boolean, open: (events: LinkEvents) => Link): SiteConnection {
    const connection = new SiteConnection(this.#endpoint, isDialler, open);
    this.#connections.add(connection);
    return connection;
  }

  async #accept(greeting: Greeting, connection: SiteConnection | undefined): Promise<void> {
    const refusal = this.greetings.refusal(greeting);
    if (refusal !== undefined) throw new LinkError(refusal);
    await this.greetings.accept(greeting);
    if (connection !== undefined) connection.site = greeting.from;
    this.failures.delete(greeting.from);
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
    const { registry, world } = this.node;
    for (const connection of this.#connections) {
      if (connection.site !== undefined && !registry.links.has(connection.site))
        connection.close('the link was removed');
      connection.check();
      if (connection.error !== undefined) this.#connections.delete(connection);
    }
    for (const [site, { addresses }] of registry.links) {
      if (this.isConnected(site) || this.#dialling.has(site) || addresses.length === 0) continue;
      void this.#connect(site, addresses[world.random.below(addresses.length)]);
    }
  }

  async #connect(site: SiteId, address: PeerAddress): Promise<void> {
    let connection: SiteConnection | undefined;
    this.#dialling.add(site);
    try {
      connection = await this.dial(address);
      connection.greeted = this.greet(site, connection);
      await connection.greeted;
      connection.greeted = undefined;
    } catch (error) {
      const reason = asLinkError(error).message;
      const isRefused = connection !== undefined && connection.error === undefined;
      this.failures.set(site, { state: isRefused ? 'refused' : 'down', reason });
      connection?.close(reason);
    }
    this.#dialling.delete(site);
  }
}
