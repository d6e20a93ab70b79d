import { type DescribedCommand, repliesSynchronously } from './described-command.js';

/** These commands have side effects, so read-only scripts may not call them. */
const PUBLISHING: readonly string[] = ['publish', 'spublish'];
const LISTINGS: readonly string[] = ['keys', 'scan', 'dbsize', 'randomkey'];
const MEMBERSHIP_CHANGES: readonly string[] = ['meet', 'forget'];

/**
 * How a script runs a command. All but the first kind need the client's node.
 *
 * - 'direct': on the script's locked keys.
 * - 'listing': it lists the cluster's keys, including those that the script has written.
 * - 'query': it reports on the node or the connection, and may reply later.
 * - 'barrier': it cannot be rolled back, so the script's earlier writes are committed first.
 */
type CallKind = 'direct' | 'listing' | 'query' | 'barrier';

/** The properties of a command that every call from a script needs. */
export interface ScriptTraits<Run = unknown> {
  readonly run: DescribedCommand<Run>['run'];
  readonly isAllowed: boolean;
  readonly kind: CallKind;
  readonly writes: boolean;
  readonly publishes: boolean;
  readonly needsMemory: boolean;
}

/** `container` is the command of which `row` is a subcommand. */
export function scriptTraitsOf<Run>(row: DescribedCommand<Run>, container?: DescribedCommand): ScriptTraits<Run> {
  return {
    run: row.run,
    isAllowed: !row.flags.includes('noscript'),
    kind: kindOf(row, container),
    writes: row.flags.includes('write'),
    publishes: PUBLISHING.includes(row.name),
    needsMemory: row.flags.includes('denyoom'),
  };
}

function kindOf(row: DescribedCommand, container: DescribedCommand | undefined): CallKind {
  if (repliesSynchronously(row) || (container !== undefined && repliesSynchronously(container))) return 'direct';
  if (container === undefined && LISTINGS.includes(row.name)) return 'listing';
  if (row.isAlwaysRefused === true) return 'direct';
  return row.flags.includes('write') || MEMBERSHIP_CHANGES.includes(row.name) ? 'barrier' : 'query';
}
