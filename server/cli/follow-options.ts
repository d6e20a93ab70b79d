import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';
import { printError } from '../process/print-error.js';
import { REMOTE_SOURCE } from './remote-options.js';

/** The options of `cartwheel follow`. */
export interface FollowOptions {
  readonly source: NodeAddress;
  /** A node of the target Cartwheel cluster. */
  readonly address: NodeAddress;
  /** How to treat existing keys in the cluster. If undefined, the cluster must be empty. */
  readonly mode: 'MERGE' | 'REPLACE' | undefined;
  /** Succeed although data of modules is left behind. */
  readonly skipsModules: boolean;
}

export const FOLLOW_USAGE = `Usage: cartwheel follow redis://[USER:PASSWORD@]HOST:PORT [--replace | --merge] [--skip-modules] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Copies a running Redis or Valkey into a running cluster, and replicates its writes until you press Ctrl-C. For a Redis Cluster, name any
node. This cluster is read-only in the meantime. Run the command again to resume after an interruption.
  --replace  deletes all existing keys in this cluster
  --merge    keeps existing keys that the source does not have
  --skip-modules  exits with 0 although search indexes, module values or other data of modules are left behind
${REMOTE_SOURCE.usage}The cluster:
${CONNECTION_USAGE}`;

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...REMOTE_SOURCE.options,
  merge: { type: 'boolean', default: false },
  replace: { type: 'boolean', default: false },
  'skip-modules': { type: 'boolean', default: false },
} as const;

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readFollowOptions(argv: readonly string[], environment: Environment): FollowOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 1);
  if (typeof parsed === 'string') return parsed;
  const { values, positionals } = parsed;
  if (values.merge && values.replace) return '--merge and --replace are mutually exclusive';
  const [url] = positionals;
  if (url === undefined) return 'expected the address of a server';
  const source = REMOTE_SOURCE.read(url, values, environment, (text) => printError('cartwheel follow', text));
  if (typeof source === 'string') return source;
  const address = readNodeAddress(values, environment);
  const mode = values.merge ? 'MERGE' : values.replace ? 'REPLACE' : undefined;
  return typeof address === 'string' ? address : { source, address, mode, skipsModules: values['skip-modules'] };
}
