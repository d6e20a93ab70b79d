import { type Call, refuse } from '../command.js';
import { respond } from '../reply.js';

/** Answers with a report as JSON. A report that fails is an error for its client, and no reason to stop the node. */
export function answerWithReport({ server, slot }: Call, report: Promise<object>): void {
  report.then(
    (fields) => respond(slot, JSON.stringify(fields)),
    (error: unknown) => refuse(server, slot, `ERR the report could not be made: ${String(error)}`),
  );
}
