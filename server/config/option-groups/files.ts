import { row } from '../option-row.js';
import { file, oneOf, text } from '../option-types.js';

export const FILE_OPTIONS = [
  row(
    'dir',
    text(4096),
    './data',
    'Data directory; each node needs its own. Relative paths in `aclfile`, `logfile`, `link-secret-file` and the `tls-` options are resolved against it.',
  ),
  row(
    'storage',
    oneOf('rocksdb', 'memory'),
    'rocksdb',
    'Storage engine. `memory` is for tests and caches: it needs no directory and no native library, and a node loses its data when it stops.',
  ),
  row('logfile', file, '', 'File to log to.', { defaultDoc: 'standard output' }),
  row('loglevel', oneOf('debug', 'verbose', 'notice', 'warning', 'nothing'), 'notice', 'Minimum severity to log.', {
    mutable: true,
  }),
] as const;
