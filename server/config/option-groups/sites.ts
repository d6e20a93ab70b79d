/** The options for links between sites, except those for TLS. */
import { parseSeed } from '../../../cluster/membership/parse-peer.js';
import type { PeerAddress } from '../../../cluster/ports/transport.js';
import { row } from '../option-row.js';
import { file, GB, host, integer, listOf, MB, type OptionType, PORT_MAX, size, word } from '../option-types.js';

/** Parses `host:port`. Returns undefined if it is invalid, or a wildcard address. */
export function parseLinkAddress(text: string): PeerAddress | undefined {
  const parsed = parseSeed(text);
  if (typeof parsed === 'string' || text.includes('@')) return undefined;
  return host.parse(parsed.host).ok && !['0.0.0.0', '::'].includes(parsed.host) ? parsed : undefined;
}

const address: OptionType<string> = {
  bounds: 'host:port',
  parse: (value) =>
    value === '' || parseLinkAddress(value) !== undefined
      ? { ok: true, value }
      : { ok: false, reason: 'argument must be a host and port that other sites can dial', repeatsBounds: false },
  print: String,
};

export const SITE_OPTIONS = [
  row('site-name', word, '', "This cluster's name among linked [sites](sites.md). Must match on all nodes.", {
    defaultDoc: 'none',
  }),
  row('link-port', integer(0, PORT_MAX), 0, 'Port for other sites. With 0, this node only dials.'),
  row('link-bind', host, '', 'Address to listen on for other sites.', { defaultDoc: '`peer-bind`' }),
  row('link-address', address, '', 'Address that other sites dial, for example through NAT.', {
    mutable: true,
    defaultDoc: '`link-bind` or `announce-host`, and `link-port`',
  }),
  row('link-secret-file', file, '', 'Like `cluster-secret-file`, for the secret that all sites share.', {
    defaultDoc: 'none',
  }),
  row(
    'link-log-bytes',
    size(64 * 1024, 2 * GB),
    64 * MB,
    'Memory per link for the keys of unsent writes. Beyond it, the sites compare their data.',
  ),
  row(
    'link-retain-bytes',
    size(0, 512 * 1024 * GB),
    0,
    'Disk space for deleted data kept for unreachable sites, which are removed beyond it. 0 means a tenth of the disk.',
    { mutable: true },
  ),
  row(
    'link-channels',
    listOf('glob patterns', 64, () => undefined),
    [],
    'Channels whose messages this node also publishes at other sites.',
    { mutable: true, defaultDoc: 'none' },
  ),
] as const;
