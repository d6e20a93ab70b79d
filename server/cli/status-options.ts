import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';

/**
 * The options of `cartwheel status`. The given node is queried for the member list, and then every member is queried.
 */
export interface StatusOptions extends NodeAddress {
  readonly watch: boolean;
  readonly json: boolean;
  readonly canStop: boolean;
}

export const STATUS_USAGE = `Usage: cartwheel status [--port P] [--host H] [--user U] [--pass W] [--tls …] [--watch | --can-stop] [--json]
${CONNECTION_USAGE}  --watch    refreshes every second, until Ctrl-C
  --json     prints a JSON object, or one per line with --watch; see server/docs/status-json.md for the fields
  --can-stop checks that stopping this node leaves every partition a quorum of complete copies. Exit code: 0 if it does,
             2 if not yet, 3 if a keyspace has no copy to spare, 1 if the node does not respond
The other nodes are queried too, with the same user, password and TLS settings.
The first line shows whether the cluster is healthy. Exit code: 0 if it is, 2 if not, 1 if the node does not respond.\n`;

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readStatusOptions(argv: readonly string[], environment: Environment): StatusOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 0);
  if (typeof parsed === 'string') return parsed;
  const { values } = parsed;
  const { watch, json, 'can-stop': canStop } = values;
  if (watch && canStop) return '--can-stop cannot be combined with --watch';
  const address = readNodeAddress(values, environment);
  return typeof address === 'string' ? address : { ...address, watch, json, canStop };
}

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  watch: { type: 'boolean', default: false },
  json: { type: 'boolean', default: false },
  'can-stop': { type: 'boolean', default: false },
} as const;
