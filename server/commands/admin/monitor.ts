import { changingSettings } from '../barriers/pipeline-barrier.js';
import type { Call, CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond } from '../reply.js';

/** A second `MONITOR` on the same connection gets no reply, as in Redis. */
function monitor({ server, connection, job, slot }: Call) {
  if (job.isNested) fail("ERR MONITOR isn't allowed for DENY BLOCKING client");
  if (connection.isMonitor) {
    slot.isMuted = true;
    return slot.complete();
  }
  respond(slot, OK);
  server.monitors.add(connection);
}

export const monitorCommands: readonly CommandRow[] = [
  {
    name: 'monitor',
    complexity: 'O(1), and a line for each command of any client',
    summary: "Shows the commands of this node's clients as they begin, without passwords",
    run: changingSettings(monitor),
  },
];
