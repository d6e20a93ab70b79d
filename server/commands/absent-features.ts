/**
 * Commands about what is not there: modules, fail-over, and the insides of Redis. They answer like a Redis without any.
 */

import { always, type CommandRow, runSubcommand } from './command.js';
import { fail } from './command-error.js';
import { HELP_ROW } from './subcommand-help.js';

function refusing(name: string, summary: string, error: string): CommandRow {
  return { name, summary: `Always refused: ${summary}`, run: () => fail(error) };
}

const NO_MODULES =
  'ERR MODULE command not allowed. If the enable-module-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

const modules: readonly CommandRow[] = [
  { name: 'list', summary: 'Tells the modules, of which there are none', run: always([]) },
  refusing('load', 'there are no modules', NO_MODULES),
  refusing('loadex', 'there are no modules', NO_MODULES),
  refusing('unload', 'there are no modules', NO_MODULES),
  HELP_ROW,
];

export const absentFeatures: readonly CommandRow[] = [
  {
    name: 'module',
    summary: 'About modules, of which there are none',
    complexity: 'Depends on subcommand.',
    subcommands: modules,
    run: runSubcommand,
  },
  refusing(
    'failover',
    'there is no master to replace',
    'ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.',
  ),
  refusing(
    'trimslots',
    'a node drops by itself what it has handed over',
    'ERR TRIMSLOTS is not needed: a node drops by itself the slots that it has handed over.',
  ),
  {
    ...refusing(
      'pfdebug',
      'it serves the tests of Redis',
      'ERR PFDEBUG serves the tests of Redis. GET shows the bytes of a HyperLogLog.',
    ),
    isForSystem: true,
  },
  {
    ...refusing(
      'pfselftest',
      'it serves the tests of Redis',
      'ERR PFSELFTEST serves the tests of Redis, and there is none here.',
    ),
    isForSystem: true,
  },
];
