import { REDIS_VERSION } from '../../protocol/redis-version.js';
import { row } from '../option-row.js';
import { bytes, host, integer, listOf, oneOf, PORT_MAX, text } from '../option-types.js';

const version = text(32, {
  form: /^\d+\.\d+\.\d+$/,
  description: 'a version as major.minor.patch',
  brief: 'major.minor.patch',
});
const addresses = listOf('addresses', 16, (item) =>
  /^-?[\w.:%*-]+$/.test(item) ? undefined : 'expected a host name, an IP address, * or ::*',
);

export const ADDRESS_OPTIONS = [
  row('port', integer(0, PORT_MAX), 6379, 'Port for Redis clients; 0 lets the system choose.'),
  row('bind', addresses, ['127.0.0.1'], 'Addresses to listen on for clients; `*` and `::*` mean all.'),
  row(
    'peer-port',
    integer(-1, PORT_MAX),
    -1,
    'Port for other nodes; 0 lets the system choose, and -1 is the default.',
    {
      defaultDoc: '`port` + 10000',
    },
  ),
  row('peer-bind', host, '', 'Address to listen on for other nodes.', { defaultDoc: 'the first of `bind`' }),
  row(
    'announce-host',
    host,
    '',
    'Host at which clients and other nodes reach this node. By default, a standalone node with several addresses lets clients keep the one that they dialled.',
    { defaultDoc: 'the first of `bind`' },
  ),
  row(
    'announce-mode',
    oneOf('auto', 'cluster', 'standalone'),
    'auto',
    'Mode in `INFO` and `HELLO`; `auto` is `standalone` for a single node. With `cluster`, some clients refuse `SELECT` and cross-slot commands.',
    { mutable: true },
  ),
  row(
    'announce-version',
    version,
    REDIS_VERSION,
    'Redis version in `INFO` and `HELLO`, by which some clients enable features.',
    { mutable: true },
  ),
  row(
    'console-port',
    integer(0, PORT_MAX),
    0,
    'Port for the [console](console.md), `/metrics` and the [probes](monitoring.md#probes), on the `bind` addresses; 0 disables it.',
  ),
  row(
    'console-hosts',
    listOf('host names', 16, (item) => (/^[\w.-]+$/.test(item) ? undefined : 'expected a host name')),
    [],
    "Host names at which the console needs no password, besides IP addresses, `localhost`, `announce-host` and the machine's name.",
    { mutable: true, defaultDoc: 'none' },
  ),
  row(
    'sentinel-port',
    integer(0, PORT_MAX),
    0,
    'Port for [Sentinel](sentinel.md) clients, on the `bind` addresses; 0 disables it.',
  ),
  row(
    'sentinel-name',
    text(64, { form: /^[\w.-]+$/, description: '1 to 64 letters, digits and any of ._-', brief: 'name' }),
    'mymaster',
    'Master name that Sentinel clients ask for. Must match on all nodes.',
  ),
  row('sentinel-requirepass', bytes(4096), '', 'Password of the Sentinel port, which is otherwise open.', {
    secret: true,
    defaultDoc: 'none',
  }),
] as const;
