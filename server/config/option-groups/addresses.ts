import { REDIS_VERSION } from '../../protocol/redis-version.js';
import { row } from '../option-row.js';
import { bytes, host, integer, listOf, oneOf, PORT_MAX, text } from '../option-types.js';

const version = text(32, { form: /^\d+\.\d+\.\d+$/, description: 'a version as major.minor.patch' });
const addresses = listOf('addresses', 16, (item) =>
  /^-?[\w.:%*-]+$/.test(item) ? undefined : 'expected a host name, an IP address, * or ::*',
);

export const ADDRESS_OPTIONS = [
  row('port', integer(0, PORT_MAX), 6379, 'Port for Redis clients; 0 lets the system choose.'),
  row('bind', addresses, ['127.0.0.1'], 'Addresses to listen on for Redis clients; * and ::* mean all.'),
  row(
    'peer-port',
    integer(-1, PORT_MAX),
    -1,
    'Port for the other nodes. 0 lets the system choose; -1 means `port` + 10000.',
    {
      defaultDoc: '`port` + 10000',
    },
  ),
  row('peer-bind', host, '', 'Address to listen on for the other nodes.', { defaultDoc: 'the first of `bind`' }),
  row('announce-host', host, '', 'Host that clients and other nodes use to reach this node.', {
    defaultDoc:
      'the first of `bind`. A standalone node with several addresses announces none, so cluster clients keep the address they connected to',
  }),
  row(
    'announce-mode',
    oneOf('auto', 'cluster', 'standalone'),
    'auto',
    'Mode reported by `INFO` and `HELLO`. Some clients refuse `SELECT` and cross-slot commands when it is `cluster`. `auto` reports `standalone` while there is only one node.',
    { mutable: true },
  ),
  row(
    'announce-version',
    version,
    REDIS_VERSION,
    'Redis version reported by `INFO` and `HELLO`. Some clients enable features by version: client-side caching in redis-py and Jedis needs `7.4.0`.',
    { mutable: true },
  ),
  row(
    'console-port',
    integer(0, PORT_MAX),
    0,
    'Port for [the console](console.md), `/metrics` and the [probes](monitoring.md#probes), on the `bind` addresses. 0 disables them.',
  ),
  row(
    'console-hosts',
    listOf('host names', 16, (item) => (/^[\w.-]+$/.test(item) ? undefined : 'expected a host name')),
    [],
    "Extra host names at which the console accepts users without a password. IP addresses, `localhost`, `announce-host` and the machine's host name are always allowed.",
    { mutable: true, defaultDoc: 'none' },
  ),
  row(
    'sentinel-port',
    integer(0, PORT_MAX),
    0,
    'Port on which this node answers as a [Sentinel](sentinel.md), on the `bind` addresses. 0 disables it.',
  ),
  row(
    'sentinel-name',
    text(64, { form: /^[\w.-]+$/, description: '1 to 64 letters, digits and any of ._-' }),
    'mymaster',
    'Master name that Sentinel clients ask for. Must be the same on all nodes.',
  ),
  row(
    'sentinel-requirepass',
    bytes(4096),
    '',
    'Password of the Sentinel port. If unset, its clients need not authenticate.',
    { secret: true, defaultDoc: 'none' },
  ),
] as const;
