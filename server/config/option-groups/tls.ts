import { row } from '../option-row.js';
import { file, integer, listOf, oneOf, PORT_MAX, text, yesNo } from '../option-types.js';

const ciphers = text(4096, {
  form: /^[\w.:!+@=-]*$/,
  description: 'cipher names separated by colons',
  brief: 'colon-separated names',
});
const protocols = listOf('of TLSv1, TLSv1.1, TLSv1.2, TLSv1.3', 4, (item) =>
  /^tlsv1(\.[123])?$/i.test(item) ? undefined : 'expected TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3',
);
const none = { mutable: true, defaultDoc: 'none' } as const;

/** TLS options, named as in Redis where Redis has an equivalent. */
export const TLS_OPTIONS = [
  row(
    'tls-port',
    integer(0, PORT_MAX),
    0,
    '[TLS](security.md#tls) port for clients; 0 disables it. Add `port 0` to accept only TLS.',
  ),
  row('tls-cert-file', file, '', "This node's certificate and any intermediate ones. All TLS files use PEM.", none),
  row('tls-key-file', file, '', 'Private key of `tls-cert-file`.', none),
  row('tls-key-file-pass', text(1024), '', 'Passphrase of `tls-key-file`.', { ...none, secret: true }),
  row('tls-ca-cert-file', file, '', 'CA certificates for verifying clients and peers.', none),
  row('tls-ca-cert-dir', file, '', 'Directory of further CA certificates.', none),
  row(
    'tls-auth-clients',
    oneOf('no', 'yes', 'optional'),
    'yes',
    'Require client certificates. `optional` verifies only those that are presented.',
    { mutable: true },
  ),
  row('tls-protocols', protocols, ['TLSv1.2', 'TLSv1.3'], 'TLS versions allowed for clients and peers.', {
    mutable: true,
  }),
  row('tls-ciphers', ciphers, '', 'OpenSSL ciphers for TLSv1.2 and earlier.', {
    mutable: true,
    defaultDoc: 'as in Node.js',
  }),
  row('tls-ciphersuites', ciphers, '', 'Cipher suites for TLSv1.3.', {
    mutable: true,
    defaultDoc: 'as in Node.js',
  }),
  row('tls-prefer-server-ciphers', yesNo, false, "Prefer the server's cipher order.", {
    mutable: true,
  }),
  row('tls-session-caching', yesNo, true, 'Let clients resume sessions with tickets.', {
    mutable: true,
  }),
  row('tls-session-cache-timeout', integer(1, 86_400), 300, 'Seconds for which a session can be resumed.', {
    mutable: true,
  }),
  row(
    'tls-cluster',
    oneOf('no', 'accept', 'prefer', 'yes'),
    'no',
    'TLS between nodes. `yes` requires it. `accept` and `prefer` accept both kinds of connection; `accept` dials in plaintext, `prefer` with TLS.',
    { mutable: true },
  ),
  row('replicaof-tls', yesNo, false, 'Require TLS to the source of `REPLICAOF`.', { mutable: true }),
  row('tls-cluster-cert-file', file, '', 'Certificate presented to peers.', {
    mutable: true,
    defaultDoc: '`tls-cert-file`',
  }),
  row('tls-cluster-key-file', file, '', 'Private key of `tls-cluster-cert-file`.', {
    mutable: true,
    defaultDoc: '`tls-key-file`',
  }),
  row('tls-cluster-key-file-pass', text(1024), '', 'Passphrase of `tls-cluster-key-file`.', { ...none, secret: true }),
  row('tls-cluster-ca-cert-file', file, '', 'CA certificates for verifying peers.', {
    mutable: true,
    defaultDoc: 'as for clients',
  }),
  row(
    'tls-link',
    oneOf('auto', 'yes', 'no'),
    'auto',
    'Mutual TLS between [sites](sites.md#security). `auto` means `yes` if a `tls-link-` file is set, and otherwise allows only loopback connections.',
    { mutable: true },
  ),
  row('tls-link-cert-file', file, '', 'Certificate presented to other sites.', {
    mutable: true,
    defaultDoc: '`tls-cluster-cert-file`',
  }),
  row('tls-link-key-file', file, '', 'Private key of `tls-link-cert-file`.', {
    mutable: true,
    defaultDoc: '`tls-cluster-key-file`',
  }),
  row('tls-link-key-file-pass', text(1024), '', 'Passphrase of `tls-link-key-file`.', { ...none, secret: true }),
  row('tls-link-ca-cert-file', file, '', 'CA certificates for verifying other sites.', {
    mutable: true,
    defaultDoc: 'as for peers',
  }),
] as const;
