import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';
import { complain } from '../process/complain.js';
import { REMOTE_SOURCE } from './remote-options.js';

/** What `cartwheel follow` is told. */
export interface FollowOptions {
  readonly source: NodeAddress;
  /** A node of ours. */
  readonly address: NodeAddress;
  /** What becomes of keys that are there already. Undefined: there must be none. */
  readonly mode: 'MERGE' | 'REPLACE' | undefined;
}

export const FOLLOW_USAGE = `Usage: cartwheel follow redis://[USER:PASSWORD@]HOST:PORT [--replace | --merge] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Copies a running Redis or Valkey into a running cluster, and takes what is written there until you press Ctrl-C. Of a Redis Cluster name any
node. Meanwhile clients of this cluster only read. Where it was interrupted it goes on, if you start it again.
  --replace  all keys that are in this cluster go
  --merge    those stay that the source does not have
${REMOTE_SOURCE.usage}The cluster:
${CONNECTION_USAGE}`;

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...REMOTE_SOURCE.options,
  merge: { type: 'boolean', default: false },
  replace: { type: 'boolean', default: false },
} as const;

/** Returns a text if something is wrong, and '' if the user asks for help. */
export function readFollowOptions(argv: readonly string[], environment: Environment): FollowOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 1);
  if (typeof parsed === 'string') return parsed;
  const { values, positionals } = parsed;
  if (values.merge && values.replace) return 'only one of --merge and --replace is possible';
  const [url] = positionals;
  if (url === undefined) return 'expected the address of a server';
  const source = REMOTE_SOURCE.read(url, values, environment, (text) => complain('cartwheel follow', text));
  if (typeof source === 'string') return source;
  const address = readNodeAddress(values, environment);
  const mode = values.merge ? 'MERGE' : values.replace ? 'REPLACE' : undefined;
  return typeof address === 'string' ? address : { source, address, mode };
}
