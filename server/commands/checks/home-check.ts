/**
 * Refuses a write command on a key whose home is another site, even if it would change nothing. Otherwise a lock or an
 * empty queue would appear to work at the wrong site.
 */
import type { Failure } from '../../../cluster/failure.js';
import { type DescribedCommand, keyFlags, keyPositions } from '../../protocol/catalog/described-command.js';
import { failureText } from '../errors.js';
import type { Server } from '../server.js';

/** Checks a request that has waited in a transaction or for data, during which its home may have moved. */
export function homeErrorOfRequest(server: Server, args: readonly Buffer[]): string | undefined {
  const command = server.node.sites?.hasHomes ? server.commands.resolve(args) : undefined;
  const refusal = command && homeRefusal(server, command.row, args);
  return refusal && failureText(refusal);
}

/** HOT PATH. Returns undefined if the command may run. */
export function homeRefusal(
  { node: { sites } }: Server,
  row: DescribedCommand,
  args: readonly Buffer[],
): Failure | undefined {
  if (sites?.hasHomes !== true || row.keys === undefined || !row.flags.includes('write')) return undefined;
  for (const at of keyPositions(row, args) ?? []) {
    // Redis marks the keys of XREADGROUP as read-only, although it changes their groups.
    if (keyFlags(row.keys, at, args).includes('RO') && row.name !== 'xreadgroup') continue;
    const refusal = sites.writeRefusal(args[at].toString('latin1'));
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}
