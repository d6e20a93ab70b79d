/** The commands that collect a node's status, and the parsing of their replies. */
import { type InfoFields, readInfo } from '../../client/info-text.js';

export interface NodeResponse {
  readonly info: InfoFields;
  /** The reply to `DYNAMO TRANSFERS`, which older nodes do not support. */
  readonly transfers: unknown;
  /** ACL rules by user name. Undefined if the node keeps node-local users, or the login may not list them. */
  readonly users: ReadonlyMap<string, string> | undefined;
}

/** The `INFO` sections requested from every node. */
export const SECTIONS = [
  'server',
  'membership',
  'dynamo',
  'healing',
  'latency',
  'keyspace',
  'persistence',
  'tls',
  'health',
];

/** The further sections requested from the node whose view of the cluster is reported. */
export const VIEW_SECTIONS = ['members', 'quorum', 'sites'];

/** Returns the commands to send to a node. `sections` are `INFO` sections to request in addition to `SECTIONS`. */
export function statusCommands(...sections: readonly string[]): readonly (readonly string[])[] {
  return [
    ['INFO', ...SECTIONS],
    ['DYNAMO', 'TRANSFERS'],
    ['CLUSTER', 'INFO'],
    ['ACL', 'LIST'],
    ['CONFIG', 'GET', 'cluster-users'],
    // Sent separately, because a node disconnects an unauthenticated client that sends over ten arguments.
    ...(sections.length > 0 ? [['INFO', ...sections]] : []),
  ];
}

/**
 * Parses the replies to `statusCommands`. Returns an error message if `INFO` failed or the server is not a Cartwheel
 * node.
 */
export function parseResponse([info, transfers, cluster, users, option, extra]: readonly unknown[]):
  | NodeResponse
  | string {
  if (typeof info !== 'string') return info instanceof Error ? info.message : 'it does not answer INFO';
  const fields = readInfo([info, extra, cluster].filter((text) => typeof text === 'string').join('\r\n'));
  if (!fields.has('node_id')) return 'it is not a cartwheel node';
  const hasLocalUsers = Array.isArray(option) && option[1] === 'no';
  return { info: fields, transfers, users: hasLocalUsers ? undefined : usersIn(users) };
}

/** Each line is `user NAME RULES`. */
function usersIn(lines: unknown): ReadonlyMap<string, string> | undefined {
  if (!Array.isArray(lines)) return undefined;
  return new Map(
    lines
      .map((line) => /^user (\S+) (.*)$/s.exec(String(line))?.slice(1) ?? [])
      .map(([name = '', rules = '']) => [name, rules]),
  );
}
