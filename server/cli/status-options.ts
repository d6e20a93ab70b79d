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
}

export const STATUS_USAGE = `Usage: cartwheel status [--port P] [--host H] [--user U] [--pass W] [--tls …] [--watch] [--json]
${CONNECTION_USAGE}  --watch    refreshes every second, until Ctrl-C
  --json     prints a JSON object, or one per line with --watch; see server/docs/status-json.md for the fields
The other nodes are queried too, with the same user, password and TLS settings.
The first line shows whether the cluster is healthy. Exit code: 0 if it is, 2 if not, 1 if the node does not respond.\n`;

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readStatusOptions(argv: readonly string[], environment: Environment): StatusOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 0);
  if (typeof parsed === 'string') return parsed;
  const { values } = parsed;
  const address = readNodeAddress(values, environment);
  return typeof address === 'string' ? address : { ...address, watch: values.watch, json: values.json };
}

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  watch: { type: 'boolean', default: false },
  json: { type: 'boolean', default: false },
} as const;
