/** Wires up the state that all nodes share besides the keys: databases, scripts, functions, indexes, users and settings. */

import { PortRegistry } from '../membership/client-ports.js';
import { KeyspaceAgreement } from '../placement/keyspaces/keyspace-agreement.js';
import { allowsLeases } from '../quorum/leases/lease-messages.js';
import { GRANT_MS } from '../quorum/leases/limits.js';
import { Databases } from '../replicated-config/databases/databases.js';
import { IndexDefinitions } from '../replicated-config/index-definitions.js';
import { LocalConfig } from '../replicated-config/local-config.js';
import { isOverriding } from '../replicated-config/overriding-state.js';
import { FOLLOWING, LIBRARIES, ReplicatedConfig, STRICT_RULES, USERS } from '../replicated-config/replicated-config.js';
import { ScriptRegistry } from '../replicated-config/script-registry.js';
import { wasLinked } from '../sites/site-state.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type Queries } from '../wire/queries.js';
import type { NodeBase } from './node-base.js';

export class SharedState {
  readonly keyspaceAgreement: KeyspaceAgreement;
  readonly portRegistry: PortRegistry;
  readonly databases: Databases;
  readonly scripts: ScriptRegistry;
  readonly libraries: ReplicatedConfig;
  readonly indexes: IndexDefinitions;
  readonly users: ReplicatedConfig;
  readonly configuredUsers: LocalConfig;
  readonly following: ReplicatedConfig;
  readonly strictRules: ReplicatedConfig;
  /** Whether this node has the id of a site, which would replace that of a cluster, with its links and homes. */
  hasSiteId: () => boolean;

  /**
   * Must be constructed before any other listener for links, so that the database state is each link's first message.
   */
  constructor(base: NodeBase) {
    const { counters, hybridClock, membership, options, peers, queries, replica, store, stored, upgrade, world } = base;
    const shared = { world, store, peers, hybridClock, self: membership.self.id };
    this.keyspaceAgreement = new KeyspaceAgreement(world.log, base.quorumChanges);
    this.portRegistry = new PortRegistry(membership.self, options.clientPorts);
    const leaseMs = options.keyspaces.some(allowsLeases) ? GRANT_MS : 0;
    this.databases = new Databases({ ...shared, replica, counters, leaseMs }, stored.databases);
    this.scripts = new ScriptRegistry(peers);
    this.libraries = new ReplicatedConfig(LIBRARIES, shared, stored.libraries);
    this.indexes = new IndexDefinitions({ ...shared, databases: this.databases, features: upgrade }, stored.indexes);
    this.users = new ReplicatedConfig(USERS, shared, stored.users);
    this.configuredUsers = new LocalConfig(
      { ...shared, membership, replicated: this.users },
      stored.configuredUsers,
      stored.userHistory,
    );
    this.following = new ReplicatedConfig(FOLLOWING, shared, stored.following);
    this.strictRules = new ReplicatedConfig(STRICT_RULES, shared, stored.strictRules);
    this.hasSiteId = () => wasLinked(stored.sites);
    this.#registerQueries(queries);
    // A member that has lost its disk, and has started alone, gets its cluster's state before it adopts the log.
    base.gossip?.refuseAdoptionWhile(() => !this.databases.wasGreeted && this.isOverriding());
    peers.onAdded((peer) => {
      // A peer on probation may already serve clients. A pull also makes it fetch what it has missed.
      peer.onProbation(() => {
        this.databases.greet(peer);
        void this.libraries.syncFrom(peer);
        void this.configuredUsers.syncFrom(peer);
      });
      peer.onReachableChange((reachable) => {
        if (reachable) this.databases.greet(peer);
      });
    });
  }

  /** Fetches the changes that this node missed while it had no link to the peer. */
  syncFrom(peer: Peer): void {
    void this.keyspaceAgreement.compare(peer);
    void this.portRegistry.fetchPorts(peer);
    void this.libraries.syncFrom(peer);
    this.indexes.syncFrom(peer);
    void this.configuredUsers.syncFrom(peer);
    void this.following.syncFrom(peer);
    void this.strictRules.syncFrom(peer);
  }

  /** Whether this state would override that of another cluster. */
  isOverriding(): boolean {
    const { databases, following, indexes, libraries, strictRules, users } = this;
    const configs = [indexes.config, libraries, users, strictRules].map(({ state }) => state);
    return this.hasSiteId() || isOverriding(databases.current, following.state, configs);
  }

  #registerQueries(queries: Queries): void {
    queries.on(QUERY_KIND.databases, this.databases.answer);
    queries.on(QUERY_KIND.scripts, this.scripts.answer);
    queries.on(QUERY_KIND.libraries, this.libraries.answer);
    queries.on(QUERY_KIND.indexes, this.indexes.answer);
    queries.on(QUERY_KIND.users, this.users.answer);
    queries.on(QUERY_KIND.configuredUsers, this.configuredUsers.answer);
    queries.on(QUERY_KIND.userHistory, this.configuredUsers.history.answer);
    queries.on(QUERY_KIND.following, this.following.answer);
    queries.on(QUERY_KIND.strictRules, this.strictRules.answer);
    queries.on(QUERY_KIND.clientPorts, this.portRegistry.respond);
    queries.on(QUERY_KIND.keyspaces, this.keyspaceAgreement.respond);
  }
}
