import { randomBytes } from 'node:crypto';
import { LOADED_ELEMENT_BYTES } from '../../cluster/collections/limits.js';
import { parseSeed } from '../../cluster/membership/parse-peer.js';
import { type MembershipPlan, planOf } from '../../cluster/membership/plan.js';
import {
  type ParsedPeer,
  parsePeer,
  peerListError,
  StaticMembership,
} from '../../cluster/membership/static-membership.js';
import type { NodeOptions } from '../../cluster/options.js';
import type { Log } from '../../cluster/ports/log.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import { cacheBytes, memoryAllowed } from '../config/cache-bytes.js';
import { type Config, isStandalone } from '../config/config.js';
import { ConfigError } from '../config/config-lines.js';
import { evictionPolicy } from '../net/admission/eviction.js';
import { freeHeapBytes } from './free-heap.js';
import { clusterSecrets, type Secrets } from './secret-file.js';

const SECRET_BYTES = 32;
const MEMORY_SHARE_FOR_OPEN = 0.5;

/**
 * Derives the node options from the configuration. A standalone node does not listen for peers and needs no secret. It
 * generates a random one, so its context tokens are valid only until it stops. Throws `ConfigError` if the peers can't
 * form a cluster.
 */
export function nodeOptionsOf(config: Config, log: Log): NodeOptions {
  const self = { host: config.announceHost, port: config.clientPort, peerPort: config.peerPort, zone: config.zone };
  const peers = config.peers.map(peerOf);
  const error = peerListError(self, peers);
  if (error !== undefined) throw new ConfigError(`bad value for option 'peers': ${error}`);
  if (config.backgroundRateMin > config.backgroundRateMax) {
    throw new ConfigError("bad value for option 'background-rate-min': it is above 'background-rate-max'");
  }
  const membership = isStandalone(config)
    ? new StaticMembership(self, [], config.partitions)
    : membershipPlan(config, peers);
  const isInZone = !isStandalone(config) && membership.self.zone !== '';
  if (!isInZone && config.keyspaces.some(({ writeZones }) => writeZones !== undefined)) {
    throw new ConfigError("option 'write-zones' needs a cluster in which this node has a 'zone'");
  }
  return {
    membership,
    secrets: config.clusterSecret === '' ? randomSecret() : clusterSecrets(config, log),
    listen: isStandalone(config) ? undefined : { host: config.peerBind, port: config.peerPort },
    clientPorts: { plain: config.port, tls: config.tlsPort },
    ...settingsOfNode(config),
  };
}

function randomSecret(): Secrets {
  const secrets = [randomBytes(SECRET_BYTES).toString('hex')];
  return () => secrets;
}

/** The options that do not depend on the cluster. */
export function settingsOfNode(config: Config): Omit<NodeOptions, 'membership' | 'secrets' | 'listen' | 'clientPorts'> {
  return {
    clusterName: config.clusterName,
    placementPatterns: config.placementPatterns,
    keyspaces: config.keyspaces,
    valueBytesMax: config.valueMaxLen,
    earlierValueBytesMax: config.earlierValueMaxLen,
    freeHeapBytes,
    requestTimeoutMs: config.requestTimeoutMs,
    peerTimeoutMs: config.peerTimeoutMs,
    protocolVersionMax: config.protocolVersionMax,
    clockDriftMaxMs: config.clockDriftMaxMs,
    clockEntriesMax: config.clockEntriesMax,
    memoryBytesMax: cacheBytes(config.maxmemory),
    evictionPolicy: evictionPolicy(config),
    loadedElementsMax: openElementsMax(),
    loadedBytesMax: memoryAllowed() * MEMORY_SHARE_FOR_OPEN,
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

/** Capped at 2^24, the maximum size of the `Set` in which commands such as `SUNION` collect members. */
function openElementsMax(): number {
  const bytes = memoryAllowed() * MEMORY_SHARE_FOR_OPEN;
  return Math.floor(Math.min(bytes / LOADED_ELEMENT_BYTES, 2 ** 24));
}

function membershipPlan(config: Config, peers: readonly ParsedPeer[]): MembershipPlan {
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
  const plan = planOf({ host, port, peerPort, zone, weight }, peers, seeds, replaced, partitions);
  return { ...plan, machine: config.machine || undefined, scheme: config.placement };
}

function peerOf(text: string): ParsedPeer {
  const peer = parsePeer(text);
  if (typeof peer === 'string') throw new ConfigError(`bad value '${text}' for option 'peers': ${peer}`);
  return peer;
}
