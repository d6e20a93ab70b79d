import { PEER_PORT_OFFSET } from '../../cluster/membership/parse-peer.js';
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { SILENT_MAX_MS } from '../../cluster/wire/limits.js';
import { ConfigError } from './config-lines.js';
import { parseKeyspaces } from './keyspace-line.js';
import { PORT_MAX } from './option-types.js';
import type { OptionRow, OptionValues } from './options.js';
import { OPTION_ROWS, propertyOf } from './options.js';
import type { ForeignValues } from './redis-options.js';

/** The validated, frozen configuration, with defaults and derived values filled in. */
export interface Config extends OptionValues {
  /** All keyspaces; the first, with the prefix '', is the default. */
  readonly keyspaces: readonly KeyspaceRow[];
  /** Absolute path of the config file, or '' if there is none. */
  readonly configFile: string;
  /** Configured values of Redis-only options. */
  readonly foreign: ForeignValues;
  /** Options whose files were found in the working directory instead of `dir`. */
  readonly outsideDir: readonly string[];
  /**
   * The client port announced to other nodes: the plaintext port if set, else the TLS port. 0 means the OS assigns it.
   */
  readonly clientPort: number;
  /** Whether clients can reach this node at `announceHost`. If false, that address only identifies the node. */
  readonly isAddressKnown: boolean;
  /** The `value-max-len` that releases up to 1.2.0 have with this configuration. */
  readonly earlierValueMaxLen: number;
}

export const SECRET_LENGTH_MIN = 16;
const EARLIER_VALUE_MAX_LEN = 1024 * 1024;
/** Maps each wildcard `bind` value to the address to listen on. */
export const WILDCARDS: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '0.0.0.0'],
  ['*', '0.0.0.0'],
  ['::', '::'],
  ['::*', '::'],
]);

/** All option definitions, with their value types erased for iteration. */
export const ALL_OPTIONS: readonly OptionRow[] = OPTION_ROWS as readonly unknown[] as readonly OptionRow[];

const ROW_OF_NAME: ReadonlyMap<string, OptionRow> = new Map(ALL_OPTIONS.map((row) => [row.name, row]));

/** Looks up an option definition by lower-case name. */
export function optionRow(name: string): OptionRow | undefined {
  return ROW_OF_NAME.get(name);
}

/** Parsed option values by property name. Missing options take their defaults. */
export type GivenValues = Readonly<Record<string, unknown>>;

/** Fills in defaults, computes derived options and validates the combination. Throws ConfigError. */
export function completeConfig(given: GivenValues): Config {
  const values: Record<string, unknown> = {};
  for (const row of ALL_OPTIONS) values[propertyOf(row.name)] = given[propertyOf(row.name)] ?? row.defaultValue;
  // Safe cast: each property is the parsed value or the default of the option with that name.
  const options = values as unknown as OptionValues;
  const first = (options.bind[0] ?? '*').replace(/^-/, '');
  checkPeers(options, first);
  checkSeeds(options);
  checkGrace(options);
  checkPeerTimeout(options);
  checkTlsPort(options);
  checkLinks(options);
  if (options.sentinelPort !== 0 && clientPortOf(options) === 0)
    throw new ConfigError("option 'sentinel-port' needs a fixed 'port' or 'tls-port' to send clients to");
  return Object.freeze({
    ...options,
    peerPort: derivePeerPort(options),
    peerBind: options.peerBind === '' ? (WILDCARDS.get(first) ?? first) : options.peerBind,
    announceHost: deriveAnnounceHost(options, first),
    keyspaces: parseKeyspaces(options),
    configFile: '',
    foreign: {},
    outsideDir: [],
    clientPort: clientPortOf(options),
    earlierValueMaxLen: given.valueMaxLen === undefined ? EARLIER_VALUE_MAX_LEN : options.valueMaxLen,
    isAddressKnown:
      options.announceHost !== '' || !isStandalone(options) || (options.bind.length === 1 && !WILDCARDS.has(first)),
  });
}

function clientPortOf({ port, tlsPort }: OptionValues): number {
  return port === 0 ? tlsPort : port;
}

function checkTlsPort({ port, tlsPort }: OptionValues): void {
  if (tlsPort !== 0 && port === tlsPort) throw new ConfigError("options 'port' and 'tls-port' are the same");
}

function checkLinks(options: OptionValues): void {
  const { linkAddress, linkPort, linkSecretFile, siteName } = options;
  if (linkAddress !== '' && linkPort === 0) throw new ConfigError("option 'link-address' needs 'link-port'");
  if (linkSecretFile !== '' && siteName === '') throw new ConfigError("option 'link-secret-file' needs 'site-name'");
  if (linkPort === 0) return;
  if (linkSecretFile === '') throw new ConfigError("option 'link-port' needs 'site-name' and 'link-secret-file'");
  const peerPort = isStandalone(options) ? 0 : derivePeerPort(options);
  if ([options.port, options.tlsPort, options.consolePort, options.sentinelPort, peerPort].includes(linkPort))
    throw new ConfigError(`option 'link-port' needs a port of its own, but this node already uses ${linkPort}`);
}

function derivePeerPort(options: OptionValues): number {
  const { peerPort } = options;
  const port = clientPortOf(options);
  if (peerPort >= 0) return peerPort;
  if (port === 0) return 0;
  if (port + PEER_PORT_OFFSET > PORT_MAX) {
    if (isStandalone(options)) return 0;
    throw new ConfigError(`option 'peer-port' must be given: port ${port} + ${PEER_PORT_OFFSET} is over ${PORT_MAX}`);
  }
  return port + PEER_PORT_OFFSET;
}

function deriveAnnounceHost({ announceHost }: OptionValues, firstBind: string): string {
  if (announceHost !== '') return announceHost;
  return WILDCARDS.has(firstBind) ? '127.0.0.1' : firstBind;
}

function checkPeers(options: OptionValues, firstBind: string): void {
  if (options.clusterSecret !== '' && options.clusterSecretFile !== '') {
    throw new ConfigError("options 'cluster-secret' and 'cluster-secret-file' are mutually exclusive");
  }
  if (!isStandalone(options) && options.announceHost === '' && WILDCARDS.has(firstBind)) {
    throw new ConfigError(`option 'announce-host' must be given: peers can't reach 'bind ${firstBind}'`);
  }
}

/** Founding nodes list each other in `peers`. A joining node learns the membership from its `seeds`. */
function checkSeeds({ peers, seeds, replace }: OptionValues): void {
  if (peers.length > 0 && seeds.length > 0) {
    throw new ConfigError(
      "options 'peers' and 'seeds' are mutually exclusive: a node either founds a cluster or joins one",
    );
  }
  if (replace !== '' && seeds.length === 0) {
    throw new ConfigError("option 'replace' needs 'seeds': a node replaces another by joining the cluster");
  }
}

/** Whether this node accepts no peers. A cluster secret alone is enough to allow peers, through `CLUSTER MEET`. */
export function isStandalone({ peers, seeds, clusterSecret, clusterSecretFile }: OptionValues): boolean {
  return peers.length === 0 && seeds.length === 0 && clusterSecret === '' && clusterSecretFile === '';
}

/** Tombstones must outlive hints, or a late hint could resurrect a deleted key. */
function checkGrace({ tombstoneGraceMs, hintWindowMs }: OptionValues): void {
  if (tombstoneGraceMs > hintWindowMs) return;
  throw new ConfigError(
    `option 'tombstone-grace-ms' must be more than 'hint-window-ms': ${tombstoneGraceMs} is not more than ${hintWindowMs}`,
  );
}

/**
 * A longer peer timeout would be useless: a node that stalls beyond the request timeout closes its links and is
 * considered down anyway.
 */
function checkPeerTimeout({ peerTimeoutMs, requestTimeoutMs }: OptionValues): void {
  if (peerTimeoutMs <= Math.max(SILENT_MAX_MS, requestTimeoutMs)) return;
  throw new ConfigError(
    `option 'peer-timeout-ms' needs a 'request-timeout-ms' at least as long: ${requestTimeoutMs} is less than ${peerTimeoutMs}`,
  );
}

/**
 * Validates the cluster secret once `cluster-secret-file` has been read. Throws a ConfigError that never contains the
 * secret.
 */
export function checkSecret(config: Config): void {
  if (isStandalone(config)) return;
  const length = config.clusterSecret.length;
  if (length >= SECRET_LENGTH_MIN) return;
  throw new ConfigError(
    `option 'cluster-secret' (or 'cluster-secret-file') needs at least ${SECRET_LENGTH_MIN} characters when peers or seeds are given; it has ${length}`,
  );
}

export const HIDDEN = '********';

/** Formats an option's value for `CONFIG GET`, as latin1. Secrets are masked. */
export function shownValue(config: Config, row: OptionRow): string {
  const value: unknown = Reflect.get(config, propertyOf(row.name));
  const printed = row.type.print(value);
  return row.secret === true && printed !== '' ? HIDDEN : printed;
}
