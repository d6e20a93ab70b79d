/**
 * The commands of data types that Cartwheel lacks are unknown. An existing key always has another type, though, and
 * then gets Redis's `WRONGTYPE`.
 */

import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import { denialOf } from '../../acl/permission.js';
import type { CommandTable } from '../../protocol/catalog/command-table.js';
import { REFUSED_TYPES } from '../../types/refused-types.js';
import { isKeyAllowed } from '../arguments/key-argument.js';
import { withBarrier } from '../barriers/pipeline-barrier.js';
import { type Call, refuse } from '../command.js';
import { visibleType } from '../visible-sibling.js';

/** Whether the unknown command is of such a type, and its client could ask right now whether the key exists. */
export function mayCheckKey({ server, connection, job, args }: Call, commands: CommandTable): boolean {
  const [name, key] = args;
  if (args.length < 2 || !isKeyAllowed(server, key)) return false;
  if (!REFUSED_TYPES.some((type) => type.commands?.test(name.toString('latin1')))) return false;
  const { isMonitor, login, subscriptions, transaction } = connection;
  if (job.isNested || isMonitor || login.needsAuth || (subscriptions ?? transaction) !== undefined) return false;
  const exists = commands.named('exists');
  return exists !== undefined && denialOf(job.user, exists, [name, key]) === undefined;
}

/** Replies with `error`, unless the key exists. */
export function refuseByKey(call: Call, error: string): void {
  call.connection.tracker?.beginCommand('');
  withBarrier(({ server, job, args, slot }) => {
    const address = job.addressOf(args[1]);
    job.keys.get(address, undefined, (_state, failure, object) => {
      const exists = failure === undefined && visibleType(server, address, object, job.nowMs()) !== undefined;
      const text = exists ? WRONG_TYPE : error;
      server.statistics.countError(text);
      refuse(server, slot, text, 'latin1');
    });
  })(call);
}
