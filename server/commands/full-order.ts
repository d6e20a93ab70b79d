/**
 * With `command-order full`, each command waits for all earlier ones of its connection, and reads take locks. The
 * commands that arrive during that wait run as one job.
 */

import { toRead, type WantedKey } from '../../cluster/executor/locked-key.js';
import { AFTER_ALL } from '../net/connection/command-order.js';
import { JOINED_COMMANDS_MAX } from '../net/connection/limits.js';
import type { Command } from '../protocol/catalog/command-table.js';
import { RELEASE } from '../protocol/catalog/order-class.js';
import type { Call } from './command.js';
import { ForwardedJob } from './forwarding/forwarded-job.js';
import { isScript, mayTakeLong } from './forwarding/job-forwarding.js';
import { type Admitted, runJoined } from './joined-commands.js';
import { delay, delayableKeys, locksInFullOrder, type Start } from './ordering.js';

class WaitingCommands {
  readonly admitted: Admitted[] = [];
  readonly wanted: WantedKey[] = [];

  accepts({ job }: Call): boolean {
    return this.admitted.length < JOINED_COMMANDS_MAX && job === this.admitted[0].call.job;
  }

  run(runAlone: Start): void {
    const { admitted, wanted } = this;
    const [{ call, command }] = admitted;
    const { order } = call.connection.requests;
    if (order.joinable === this) order.joinable = undefined;
    if (admitted.length === 1 && !command.row.flags.includes('readonly')) runAlone(call, command);
    else runJoined(admitted, wanted, ForwardedJob.of(call, wanted, admitted));
  }
}

/** Returns false if the command must run alone. */
export function joinsWaitingCommands(call: Call, command: Command, runAlone: Start): boolean {
  const { server, connection, job, args, slot } = call;
  // A script that is killed or runs too long would take the other commands' writes with it.
  const addresses =
    isScript(command) || !locksInFullOrder(command)
      ? undefined
      : delayableKeys(call, command)?.map((key) => job.addressOf(key));
  if (addresses === undefined || addresses.some((address) => server.node.strict.covers(address))) return false;
  if (mayTakeLong({ command }) && addresses.some((address) => job.keys.isOpen(address))) return false;
  const { order } = connection.requests;
  const { joinable } = order;
  const waiting = joinable instanceof WaitingCommands && joinable.accepts(call) ? joinable : new WaitingCommands();
  waiting.admitted.push({ call, command, args });
  waiting.wanted.push(...addresses.map(toRead));
  if (waiting !== joinable) delay(call, AFTER_ALL, undefined, () => waiting.run(runAlone));
  order.joinable = waiting;
  order.enter(slot, RELEASE);
  order.startReady();
  return true;
}
