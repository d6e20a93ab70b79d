import { PEER_PORT_OFFSET } from '../../cluster/membership/peer-text.js';
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { SILENT_MAX_MS } from '../../cluster/wire/limits.js';
import { ConfigError } from './config-lines.js';
import { parseKeyspaces } from './keyspace-line.js';
import type { OptionRow, OptionValues } from './options.js';
import { OPTION_ROWS, propertyOf } from './options.js';
import type { ForeignValues } from './redis-options.js';

/** The options for the rest of the program: checked against each other, complete and frozen. */
export interface Config extends OptionValues {
  /** All keyspaces; the first, with the prefix '', is the default. */
  readonly keyspaces: readonly KeyspaceRow[];
  /** The absolute path of the file that was read; '': there was none. */
  readonly configFile: string;
  /** Options that only Redis has, as they were given. */
  readonly foreign: ForeignValues;
  /** Options whose files are not in `dir`, but in the folder where the program was started. */
  readonly outsideDir: readonly string[];
  /**
   * The port for clients that the other members know: the one without TLS, if there is one. 0: the system chooses it.
   */
  readonly clientPort: number;
  /** Whether `announceHost` is where clients reach this node. If not, it is only a name for the node itself. */
  readonly isAddressKnown: boolean;
}

const CLUSTER_SECRET_LENGTH_MIN = 16;
const PORT_MAX = 65535;
/** Addresses that mean all of a machine, and what stands for them where one is needed. */
export const WILDCARDS: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '0.0.0.0'],
  ['*', '0.0.0.0'],
  ['::', '::'],
  ['::*', '::'],
]);

/** All rows without the types of their values, for loops. */
export const ALL_OPTIONS: readonly OptionRow[] = OPTION_ROWS as readonly unknown[] as readonly OptionRow[];

const ROW_OF_NAME: ReadonlyMap<string, OptionRow> = new Map(ALL_OPTIONS.map((row) => [row.name, row]));

/** The row of an option's name in lower case. */
export function optionRow(name: string): OptionRow | undefined {
  return ROW_OF_NAME.get(name);
}

/** Values by property name, as the rows have parsed them. Missing ones have their defaults. */
export type GivenValues = Readonly<Record<string, unknown>>;

/** Adds defaults, computes options that follow from others, and checks all of them together. Throws ConfigError. */
export function completeConfig(given: GivenValues): Config {
  const values: Record<string, unknown> = {};
  for (const row of ALL_OPTIONS) values[propertyOf(row.name)] = given[propertyOf(row.name)] ?? row.fallback;
  // Each property was parsed by the row of the same name or is its default: that is what OptionValues says.
  const options = values as unknown as OptionValues;
  const first = (options.bind[0] ?? '*').replace(/^-/, '');
  checkPeers(options, first);
  checkSeeds(options);
  checkGrace(options);
  checkPeerTimeout(options);
  checkTlsPort(options);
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
    isAddressKnown:
      options.announceHost !== '' || !standsAlone(options) || (options.bind.length === 1 && !WILDCARDS.has(first)),
  });
}

function clientPortOf({ port, tlsPort }: OptionValues): number {
  return port === 0 ? tlsPort : port;
}

function checkTlsPort({ port, tlsPort }: OptionValues): void {
  if (tlsPort !== 0 && port === tlsPort) throw new ConfigError("options 'port' and 'tls-port' are the same");
}

function derivePeerPort(options: OptionValues): number {
  const { peerPort } = options;
  const port = clientPortOf(options);
  if (peerPort >= 0) return peerPort;
  if (port === 0) return 0;
  if (port + PEER_PORT_OFFSET > PORT_MAX) {
    if (standsAlone(options)) return 0;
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
    throw new ConfigError("options 'cluster-secret' and 'cluster-secret-file' exclude each other");
  }
  if (!standsAlone(options) && options.announceHost === '' && WILDCARDS.has(firstBind)) {
    throw new ConfigError(`option 'announce-host' must be given: peers can't reach 'bind ${firstBind}'`);
  }
}

/** A founder knows all other founders. A node that joins is told by its seeds. */
function checkSeeds({ peers, seeds, replace }: OptionValues): void {
  if (peers.length > 0 && seeds.length > 0) {
    throw new ConfigError("options 'peers' and 'seeds' exclude each other: a node founds a cluster, or joins one");
  }
  if (replace !== '' && seeds.length === 0) {
    throw new ConfigError("option 'replace' needs 'seeds': a node takes the place of another as it joins");
  }
}

/**
 * Whether there can never be another node: this one listens for none. With a secret, others can reach it (`CLUSTER
 * MEET`).
 */
export function standsAlone({ peers, seeds, clusterSecret, clusterSecretFile }: OptionValues): boolean {
  return peers.length === 0 && seeds.length === 0 && clusterSecret === '' && clusterSecretFile === '';
}

/** A hint must not bring back what all nodes have forgotten. */
function checkGrace({ tombstoneGraceMs, hintWindowMs }: OptionValues): void {
  if (tombstoneGraceMs > hintWindowMs) return;
  throw new ConfigError(
    `option 'tombstone-grace-ms' must be more than 'hint-window-ms': ${tombstoneGraceMs} is not more than ${hintWindowMs}`,
  );
}

/** A node that stood still for longer than requests wait closes its links, and would count as down all the same. */
function checkPeerTimeout({ peerTimeoutMs, requestTimeoutMs }: OptionValues): void {
  if (peerTimeoutMs <= Math.max(SILENT_MAX_MS, requestTimeoutMs)) return;
  throw new ConfigError(
    `option 'peer-timeout-ms' needs a 'request-timeout-ms' that is as long: ${requestTimeoutMs} is less than ${peerTimeoutMs}`,
  );
}

/** Checks the secret after the file has been read. Throws ConfigError; the secret is not part of the message. */
export function checkSecret(config: Config): void {
  if (standsAlone(config)) return;
  const length = config.clusterSecret.length;
  if (length >= CLUSTER_SECRET_LENGTH_MIN) return;
  throw new ConfigError(
    `option 'cluster-secret' (or 'cluster-secret-file') needs at least ${CLUSTER_SECRET_LENGTH_MIN} characters when peers or seeds are given; it has ${length}`,
  );
}

export const HIDDEN = '********';

/**
 * The value of an option as `CONFIG GET` shows it, with one character for each byte. For a secret it shows only that
 * there is one.
 */
export function shownValue(config: Config, row: OptionRow): string {
  const value: unknown = Reflect.get(config, propertyOf(row.name));
  const printed = row.type.print(value);
  return row.secret === true && printed !== '' ? HIDDEN : printed;
}
