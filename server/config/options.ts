import { ADDRESS_OPTIONS } from './option-groups/addresses.js';
import { CLIENT_OPTIONS } from './option-groups/clients.js';
import { DATA_OPTIONS } from './option-groups/data.js';
import { FILE_OPTIONS } from './option-groups/files.js';
import { MEMBERSHIP_OPTIONS } from './option-groups/membership.js';
import { MONITORING_OPTIONS } from './option-groups/monitoring.js';
import { PEER_OPTIONS } from './option-groups/peers.js';
import { REPLICATION_OPTIONS } from './option-groups/replication.js';
import { SITE_OPTIONS } from './option-groups/sites.js';
import { TLS_OPTIONS } from './option-groups/tls.js';
import { USER_OPTIONS } from './option-groups/users.js';
import type { OptionRow } from './option-row.js';

export type { OptionRow } from './option-row.js';

/** The options by their heading in docs/options.md, in the order of that page and of `--help`. */
export const OPTION_GROUPS = {
  'Addresses and ports': ADDRESS_OPTIONS,
  TLS: TLS_OPTIONS,
  'Data directory and log': FILE_OPTIONS,
  'The cluster': MEMBERSHIP_OPTIONS,
  'Replicas, quorums and keyspaces': REPLICATION_OPTIONS,
  Sites: SITE_OPTIONS,
  Data: DATA_OPTIONS,
  'Client connections': CLIENT_OPTIONS,
  'Between nodes': PEER_OPTIONS,
  Users: USER_OPTIONS,
  'Events, monitoring and scripts': MONITORING_OPTIONS,
} as const;

type Row = (typeof OPTION_GROUPS)[keyof typeof OPTION_GROUPS][number];

export const OPTION_ROWS: readonly Row[] = Object.values(OPTION_GROUPS).flat();

type CamelCase<S extends string> = S extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : S;

/** The value of every option by its name in camel case, e.g. `requestTimeoutMs`. */
export type OptionValues = {
  readonly [R in Row as CamelCase<R['name']>]: R extends OptionRow<string, infer T> ? T : never;
};

/** Converts an option name to its property name: `request-timeout-ms` becomes `requestTimeoutMs`. */
export function propertyOf(name: string): string {
  return name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
