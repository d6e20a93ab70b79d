import { type Call, refuse } from '../command.js';
import { respond } from '../reply.js';

/** Replies with the report as JSON. A rejection becomes an error reply instead of crashing the node. */
export function replyWithReport({ server, slot }: Call, report: Promise<object>): void {
  report.then(
    (fields) => respond(slot, JSON.stringify(fields)),
    (error: unknown) => refuse(server, slot, `ERR could not generate the report: ${String(error)}`),
  );
}
