import { row } from '../option-row.js';
import { bytes, file, integer, milliseconds, oneOf, yesNo } from '../option-types.js';

export const USER_OPTIONS = [
  row('requirepass', bytes(4096), '', 'Password of the `default` user. If unset, clients need not authenticate.', {
    mutable: true,
    secret: true,
    defaultDoc: 'none',
  }),
  row(
    'user',
    bytes(1_000_000),
    '',
    'Defines a user with `ACL SETUSER` rules: `user alice on >secret ~cart:* +@read`. Use one config file line per user.',
    { repeatable: true, keepsQuoting: true, secret: true, defaultDoc: 'none' },
  ),
  row(
    'aclfile',
    file,
    '',
    'ACL file to use instead of `user` lines. `ACL LOAD` applies it to all nodes; `ACL SAVE` writes it.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'cluster-users',
    yesNo,
    true,
    'Share ACL users with the cluster. With `no`, ACL changes on this node stay local and changes on other nodes are ignored.',
  ),
  row('acllog-max-len', integer(0, 100_000), 128, 'Maximum number of `ACL LOG` entries.', { mutable: true }),
  row(
    'acl-pubsub-default',
    oneOf('allchannels', 'resetchannels'),
    'resetchannels',
    'Channels that a new user may use: all or none.',
    { mutable: true },
  ),
  row('protected-mode', yesNo, true, 'Accept only local clients while the `default` user has no password.', {
    mutable: true,
  }),
  row(
    'login-delay-max-ms',
    milliseconds(0, 60_000),
    2000,
    'Maximum login delay for an address with repeated failed logins. 0 disables the delay.',
    { mutable: true },
  ),
] as const;
