import { row } from '../option-row.js';
import { file, oneOf, path } from '../option-types.js';

export const FILE_OPTIONS = [
  row(
    'dir',
    path,
    './data',
    "This node's data directory, and the base for relative paths in `aclfile`, `logfile`, `link-secret-file` and the `tls-` options.",
  ),
  row(
    'storage',
    oneOf('rocksdb', 'memory'),
    'rocksdb',
    'Storage engine. With [`memory`](memory-storage.md), a node needs no disk and loses its data when it stops.',
  ),
  row('logfile', file, '', 'File to log to.', { defaultDoc: 'standard output' }),
  row('loglevel', oneOf('debug', 'verbose', 'notice', 'warning', 'nothing'), 'notice', 'Minimum severity to log.', {
    mutable: true,
  }),
] as const;
