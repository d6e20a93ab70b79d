/** Translates Redis options to their Cartwheel equivalents. */
import type { GivenOption } from './config-lines.js';
import { type ForeignValues, isNativeValue, redisOption } from './redis-options.js';

/** If two Redis options map to the same option, the earlier entry wins. */
const EQUIVALENTS: readonly (readonly [ofRedis: string, ours: string])[] = [
  ['cluster-announce-ip', 'announce-host'],
  ['cluster-announce-hostname', 'announce-host'],
  ['cluster-port', 'peer-port'],
  ['tls-replication', 'tls-cluster'],
  ['tls-client-cert-file', 'tls-cluster-cert-file'],
  ['tls-client-key-file', 'tls-cluster-key-file'],
  ['tls-client-key-file-pass', 'tls-cluster-key-file-pass'],
  ['availability-zone', 'zone'],
];

/**
 * Returns the Cartwheel options implied by the configured Redis options. Explicit Cartwheel options take precedence.
 */
export function equivalentOptions(given: ForeignValues): GivenOption[] {
  const named = EQUIVALENTS.flatMap(([redisName, name]) => {
    const [option, value] = [redisOption(redisName), given[redisName]];
    if (option === undefined || value === undefined || isNativeValue(option, value)) return [];
    return [{ name, words: [value], source: redisName }];
  });
  // Redis ignores `appendfsync` unless `appendonly` is on.
  const syncs = given.appendonly === 'yes' && given.appendfsync === 'always';
  return syncs ? [...named, { name: 'durability', words: ['fsync'], source: 'appendfsync' }] : named;
}
