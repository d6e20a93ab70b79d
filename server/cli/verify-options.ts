import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';
import type { ComparisonRules } from '../migration/verify/comparison.js';
import { printError } from '../process/print-error.js';
import { REMOTE_SOURCE } from './remote-options.js';

export interface VerifyOptions extends ComparisonRules {
  readonly source: NodeAddress;
  /** A node of the cluster. */
  readonly cluster: NodeAddress;
  readonly timeoutMs: number;
}

export const VERIFY_USAGE = `Usage: cartwheel verify redis://[USER:PASSWORD@]HOST:PORT [--port P] [--host H] [--user U] [--pass W] [--tls …]
Compares a Redis, a Valkey, a Redis Cluster or another Cartwheel (the source) with a running cluster: the keys, types, values and TTLs
of all databases, the function libraries and the search indexes. It lists each difference and writes nothing.
Exit code: 0 if there is no difference, 1 if a key differs or could not be verified, 2 if the comparison could not be completed.
  --allow-extra cluster   accepts keys, libraries and indexes that only the cluster has, as after follow --merge
  --allow-extra source    accepts those that only the source has, as after follow --to … --merge
  --ignore-siblings       compares only the newest value of a key that has siblings
  --skip-modules          accepts module values and search indexes that only one side has, and lists them as skipped
  --ttl-tolerance-ms N    accepts expiry times that are up to N ms apart (0)
  --recheck-delay-ms N    waits N ms before it checks a differing key again (1000)
  --timeout-ms N          fails if a server does not answer for N ms (30000)
${REMOTE_SOURCE.usage}The cluster:
${CONNECTION_USAGE}`;

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...REMOTE_SOURCE.options,
  'allow-extra': { type: 'string' },
  'ignore-siblings': { type: 'boolean', default: false },
  'skip-modules': { type: 'boolean', default: false },
  'ttl-tolerance-ms': { type: 'string', default: '0' },
  'recheck-delay-ms': { type: 'string', default: '1000' },
  'timeout-ms': { type: 'string', default: '30000' },
} as const;
/** The maximum delay of a Node.js timer. */
const DURATION_MS_MAX = 2 ** 31 - 1;

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readVerifyOptions(argv: readonly string[], environment: Environment): VerifyOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 1);
  if (typeof parsed === 'string') return parsed;
  const { values, positionals } = parsed;
  const [url] = positionals;
  if (url === undefined) return 'expected the address of a server';
  const source = REMOTE_SOURCE.read(url, values, environment, (text) => printError('cartwheel verify', text));
  if (typeof source === 'string') return source;
  const cluster = readNodeAddress(values, environment);
  if (typeof cluster === 'string') return cluster;
  const allowsExtraIn = values['allow-extra'];
  if (allowsExtraIn !== undefined && allowsExtraIn !== 'cluster' && allowsExtraIn !== 'source') {
    return '--allow-extra: expected cluster or source';
  }
  for (const name of ['ttl-tolerance-ms', 'recheck-delay-ms', 'timeout-ms'] as const) {
    const [ms, min] = [Number(values[name]), name === 'timeout-ms' ? 1 : 0];
    const isValid = /^\d+$/.test(values[name]) && ms >= min && ms <= DURATION_MS_MAX;
    if (!isValid) return `--${name}: expected ${min} to ${DURATION_MS_MAX}`;
  }
  return {
    source,
    cluster,
    allowsExtraIn,
    ignoresSiblings: values['ignore-siblings'],
    skipsModules: values['skip-modules'],
    ttlToleranceMs: Number(values['ttl-tolerance-ms']),
    recheckDelayMs: Number(values['recheck-delay-ms']),
    timeoutMs: Number(values['timeout-ms']),
  };
}
