/** The options of a node that can be linked, and the parts that the components of this folder share. */

import type { Pause } from '../background/pause.js';
import type { Membership } from '../membership/membership.js';
import type { PeerSet } from '../membership/peers.js';
import type { PeerAddress, Transport } from '../ports/transport.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { SiteCalls } from './calls.js';
import type { NodeRpc } from './node-rpc.js';
import type { SiteRegistry } from './registry.js';

export interface SiteOptions {
  /** Empty if unset. Such a node cannot add a link, but keeps the rules of a site that has one. */
  readonly name: string;
  /** Where this node accepts connections from other sites. */
  readonly listen: PeerAddress | undefined;
  /** Where other sites reach this node. */
  readonly address: PeerAddress | undefined;
  /** Defaults to the transport between peers. */
  readonly transport?: Transport;
  /** Two sites must have one secret in common. A second one allows rotation. Read on each use. */
  readonly secrets: readonly string[];
  /** Memory limit of the change log, per link. */
  readonly logBytesMax: number;
  /** How much deleted data this node keeps for sites that have fallen behind. */
  readonly retainBytesMax: number;
  readonly databaseCount: number;
  isLinkedChannel(channel: Buffer): boolean;
}

export interface SiteNode extends QuorumDependencies {
  readonly options: SiteOptions;
  readonly membership: Membership;
  readonly peers: PeerSet;
  readonly registry: SiteRegistry;
  readonly calls: SiteCalls;
  readonly rpc: NodeRpc;
  /** Stopped when the node stops. */
  readonly pause: Pause;
}
