import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';
import type { Mode } from '../migration/to-redis/copy-run.js';
import { printError } from '../process/print-error.js';
import { REMOTE_TARGET } from './remote-options.js';

export interface FollowToOptions {
  /** A node of the cluster. */
  readonly from: NodeAddress;
  readonly to: NodeAddress;
  readonly mode: Mode;
}

export const FOLLOW_TO_USAGE = `Usage: cartwheel follow --to redis://[USER:PASSWORD@]HOST:PORT [--replace | --merge] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Copies a running cluster to a running Redis (7.0 or later) or Valkey, and replicates changes until you press Ctrl-C. For a Redis Cluster,
name any node. No other client may write to the target in the meantime.
  --replace  first deletes all data in the target
  --merge    keeps keys in the target that this cluster does not have
${REMOTE_TARGET.usage}The cluster:
${CONNECTION_USAGE}`;

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...REMOTE_TARGET.options,
  to: { type: 'string' },
  merge: { type: 'boolean', default: false },
  replace: { type: 'boolean', default: false },
} as const;

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readFollowToOptions(argv: readonly string[], environment: Environment): FollowToOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 0);
  if (typeof parsed === 'string') return parsed;
  const { values } = parsed;
  if (values.merge && values.replace) return '--merge and --replace are mutually exclusive';
  const to = REMOTE_TARGET.read(values.to ?? '', values, environment, (text) => printError('cartwheel follow', text));
  if (typeof to === 'string') return `--to: ${to}`;
  const from = readNodeAddress(values, environment);
  const mode = values.merge ? 'merge' : values.replace ? 'replace' : undefined;
  return typeof from === 'string' ? from : { from, to, mode };
}
