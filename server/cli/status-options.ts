import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';

/** The options of `cartwheel status`. The node is asked about the others, and these then too. */
export interface StatusOptions extends NodeAddress {
  readonly watch: boolean;
  readonly json: boolean;
}

export const STATUS_USAGE = `Usage: cartwheel status [--port P] [--host H] [--user U] [--pass W] [--tls …] [--watch] [--json]
${CONNECTION_USAGE}  --watch    shows it anew each second, until Ctrl-C
  --json     for machines: one object, with --watch one a line; its fields are told in server/monitoring/status/README.md
The other nodes are asked too, with the same user, password and settings for TLS.
The first line says whether all is well, and so does the exit code: 0 if so, 2 if not, 1 if the node does not answer.
`;

/** Reads the arguments of `cartwheel status`. Returns a text if something is wrong, and '' if the user asks for help. */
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
