/**
 * Commands for features that Cartwheel lacks: modules, failover and Redis internals. They reply like a Redis without
 * those features.
 */

import { moduleOfCommand } from '../types/module-commands.js';
import { REFUSED_TYPES } from '../types/refused-types.js';
import { always, alwaysRefused, type CommandRow, runSubcommand } from './command.js';
import { MODULES } from './modules.js';
import { HELP_ROW } from './subcommand-help.js';

const NO_MODULES =
  'ERR MODULE command not allowed. If the enable-module-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';

/** The command families of Redis 8.8 that Cartwheel lacks. They stay unknown commands, and `COMMAND` omits them. */
const MISSING_FAMILIES: readonly (readonly [names: RegExp, explanation: string])[] = [
  [
    /^(?:_ft|search|ft(?!\.(?:create|search|info|_list|dropindex)$))\./i,
    'this search command is not supported, only FT.CREATE, FT.SEARCH, FT.INFO, FT._LIST and FT.DROPINDEX are',
  ],
  ...REFUSED_TYPES.flatMap(({ commands, advice }) => (commands === undefined ? [] : [[commands, advice] as const])),
];

/** Explains an unknown command if it belongs to a family of Redis that Cartwheel lacks. */
export function explainMissingCommand(name: string): string | undefined {
  if (moduleOfCommand(name.toLowerCase()) !== undefined) return undefined;
  return MISSING_FAMILIES.find(([names]) => names.test(name))?.[1];
}

const modules: readonly CommandRow[] = [
  { name: 'list', summary: 'Lists the modules of Redis that are built in', run: always(MODULES) },
  alwaysRefused('load', 'modules cannot be loaded', NO_MODULES),
  alwaysRefused('loadex', 'modules cannot be loaded', NO_MODULES),
  alwaysRefused('unload', 'modules cannot be loaded', NO_MODULES),
  HELP_ROW,
];

export const unsupportedFeatures: readonly CommandRow[] = [
  {
    name: 'module',
    summary: 'Compatibility commands; modules cannot be loaded',
    complexity: 'See each subcommand',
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
