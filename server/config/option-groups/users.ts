import { row } from '../option-row.js';
import { bytes, file, integer, milliseconds, oneOf, yesNo } from '../option-types.js';

export const USER_OPTIONS = [
  row('requirepass', bytes(4096), '', 'Password of the `default` user.', {
    mutable: true,
    secret: true,
    defaultDoc: 'none',
  }),
  row(
    'user',
    bytes(1_000_000),
    '',
    'One user per line, with `ACL SETUSER` rules: `user alice on >secret ~cart:* +@read`.',
    { repeatable: true, keepsQuoting: true, secret: true, defaultDoc: 'none' },
  ),
  row('aclfile', file, '', '[ACL file](security.md#users-and-passwords) to use instead of `user` lines.', {
    defaultDoc: 'none',
  }),
  row('cluster-users', yesNo, true, 'Share ACL users and their changes with the other nodes.'),
  row('acllog-max-len', integer(0, 100_000), 128, 'Maximum entries in `ACL LOG`.', { mutable: true }),
  row(
    'acl-pubsub-default',
    oneOf('allchannels', 'resetchannels'),
    'resetchannels',
    'Channels of a new user: all or none.',
    { mutable: true },
  ),
  row('protected-mode', yesNo, true, 'Accept only local clients while the `default` user has no password.', {
    mutable: true,
  }),
  row(
    'login-delay-max-ms',
    milliseconds(0, 60_000),
    2000,
    'Maximum delay for an address with repeated failed logins; 0 disables it.',
    { mutable: true },
  ),
] as const;
