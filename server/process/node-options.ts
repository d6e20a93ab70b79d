import { randomBytes } from 'node:crypto';
import { OPEN_ELEMENT_BYTES } from '../../cluster/collections/limits.js';
import { parseSeed } from '../../cluster/membership/peer-text.js';
import { type MembershipPlan, planOf } from '../../cluster/membership/plan.js';
import {
  type PeerText,
  parsePeer,
  peerListFault,
  StaticMembership,
} from '../../cluster/membership/static-membership.js';
import type { NodeOptions } from '../../cluster/options.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import { cacheBytes, memoryAllowed } from '../config/cache-bytes.js';
import { type Config, standsAlone } from '../config/config.js';
import { ConfigError } from '../config/config-lines.js';
import { evictionPolicy } from '../net/admission/eviction.js';

const SECRET_BYTES = 32;
const MEMORY_SHARE_FOR_OPEN = 0.5;

/**
 * The options of the node, from the configuration. A node that stands alone listens for no peers and needs no secret.
 * It makes one up, so context tokens are valid until it stops. Throws `ConfigError` if the peers can't form a cluster.
 */
export function nodeOptionsOf(config: Config): NodeOptions {
  const self = { host: config.announceHost, port: config.clientPort, peerPort: config.peerPort, zone: config.zone };
  const peers = config.peers.map(peerOf);
  const fault = peerListFault(self, peers);
  if (fault !== undefined) throw new ConfigError(`bad value for option 'peers': ${fault}`);
  if (config.backgroundRateMin > config.backgroundRateMax) {
    throw new ConfigError("bad value for option 'background-rate-min': it is above 'background-rate-max'");
  }
  return {
    membership: standsAlone(config) ? new StaticMembership(self, [], config.partitions) : membershipPlan(config, peers),
    secret: config.clusterSecret === '' ? randomBytes(SECRET_BYTES).toString('hex') : config.clusterSecret,
    listen: standsAlone(config) ? undefined : { host: config.peerBind, port: config.peerPort },
    clientPorts: { plain: config.port, tls: config.tlsPort },
    ...settingsOfNode(config),
  };
}

/** The options that do not depend on the cluster. */
export function settingsOfNode(config: Config): Omit<NodeOptions, 'membership' | 'secret' | 'listen' | 'clientPorts'> {
  return {
    clusterName: config.clusterName,
    keyspaces: config.keyspaces,
    valueBytesMax: config.valueMaxLen,
    requestTimeoutMs: config.requestTimeoutMs,
    peerTimeoutMs: config.peerTimeoutMs,
    protocolVersionMax: config.protocolVersionMax,
    clockDriftMaxMs: config.clockDriftMaxMs,
    clockEntriesMax: config.clockEntriesMax,
    memoryBytesMax: cacheBytes(config.maxmemory),
    evictionPolicy: evictionPolicy(config),
    openElementsMax: openElementsMax(),
    flushPeriodMs: config.objectFlushMs,
    hintBytesMax: config.hintBytesMax,
    hintWindowMs: config.hintWindowMs,
    exchangePeriodMs: config.exchangePeriodMs,
    tombstoneGraceMs: config.tombstoneGraceMs,
    retireAfterMs: config.transferSettleMs,
    background: {
      targetMs: config.foregroundP99TargetMs,
      rateMin: config.backgroundRateMin,
      rateMax: config.backgroundRateMax,
    },
  };
}

/** Commands such as `SUNION` gather names in a `Set`, which has no more than 2^24 entries. */
function openElementsMax(): number {
  const bytes = memoryAllowed() * MEMORY_SHARE_FOR_OPEN;
  return Math.floor(Math.min(bytes / OPEN_ELEMENT_BYTES, 2 ** 24));
}

function membershipPlan(config: Config, peers: readonly PeerText[]): MembershipPlan {
  const { announceHost: host, clientPort: port, peerPort, zone, weight, partitions, replace } = config;
  const seeds = config.seeds.map((text) => {
    const seed = parseSeed(text);
    if (typeof seed === 'string') throw new ConfigError(`bad value '${text}' for option 'seeds': ${seed}`);
    return seed;
  });
  if (seeds.length > 0 && peerPort === 0) {
    throw new ConfigError("option 'peer-port' must be given with 'seeds': other nodes must know it");
  }
  const replaced = replace === '' ? undefined : (replace as NodeId);
  return planOf({ host, port, peerPort, zone, weight }, peers, seeds, replaced, partitions);
}

function peerOf(text: string): PeerText {
  const peer = parsePeer(text);
  if (typeof peer === 'string') throw new ConfigError(`bad value '${text}' for option 'peers': ${peer}`);
  return peer;
}
