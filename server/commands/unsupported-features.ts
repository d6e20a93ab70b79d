/**
 * Commands for features that Cartwheel lacks: modules, failover and Redis internals. They reply like a Redis without
 * those features.
 */

import { always, alwaysRefused, type CommandRow, runSubcommand } from './command.js';
import { MODULES } from './modules.js';
import { HELP_ROW } from './subcommand-help.js';

const NO_MODULES =
  'ERR MODULE command not allowed. If the enable-module-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

const modules: readonly CommandRow[] = [
  { name: 'list', summary: 'Lists ReJSON, which is built in', run: always(MODULES) },
  alwaysRefused('load', 'modules cannot be loaded', NO_MODULES),
  alwaysRefused('loadex', 'modules cannot be loaded', NO_MODULES),
  alwaysRefused('unload', 'modules cannot be loaded', NO_MODULES),
  HELP_ROW,
];

export const unsupportedFeatures: readonly CommandRow[] = [
  {
    name: 'module',
    summary: 'A container for module commands',
    complexity: 'Depends on subcommand.',
    subcommands: modules,
    run: runSubcommand,
  },
  alwaysRefused(
    'failover',
    'there is no master to replace',
    'ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.',
  ),
  alwaysRefused(
    'trimslots',
    'a node drops migrated slots automatically',
    'ERR TRIMSLOTS is not needed: a node drops migrated slots automatically.',
  ),
  {
    ...alwaysRefused(
      'pfdebug',
      'it is internal to the Redis test suite',
      'ERR PFDEBUG is internal to the Redis test suite. GET shows the bytes of a HyperLogLog.',
    ),
    isForSystem: true,
  },
  {
    ...alwaysRefused(
      'pfselftest',
      'it is internal to the Redis test suite',
      'ERR PFSELFTEST is internal to the Redis test suite, and is not supported.',
    ),
    isForSystem: true,
  },
];
