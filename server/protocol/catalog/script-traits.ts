import { type DescribedCommand, KEY_LISTINGS, repliesSynchronously } from './described-command.js';

/** These commands have side effects, so read-only scripts may not call them. */
const PUBLISHING: readonly string[] = ['publish', 'spublish'];

/** The properties of a command that every call from a script needs. */
export interface ScriptTraits<Run = unknown> {
  readonly run: DescribedCommand<Run>['run'];
  readonly isAllowed: boolean;
  readonly listsKeys: boolean;
  readonly writes: boolean;
  readonly publishes: boolean;
  readonly needsMemory: boolean;
}

/** `container` is the command of which `row` is a subcommand. */
export function scriptTraitsOf<Run>(row: DescribedCommand<Run>, container?: DescribedCommand): ScriptTraits<Run> {
  const listsKeys = container === undefined && KEY_LISTINGS.includes(row.name);
  return {
    run: row.run,
    isAllowed: listsKeys || repliesSynchronously(row) || (container !== undefined && repliesSynchronously(container)),
    listsKeys,
    writes: row.flags.includes('write'),
    publishes: PUBLISHING.includes(row.name),
    needsMemory: row.flags.includes('denyoom'),
  };
}
