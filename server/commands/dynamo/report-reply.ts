import { type Call, refuse } from '../command.js';

/** Answers with a report as JSON. A report that fails is an error for its client, and no reason to stop the node. */
export function answerWithReport({ server, slot }: Call, report: Promise<object>): void {
  report.then(
    (fields) => {
      slot.out.bulkText(JSON.stringify(fields));
      slot.complete();
    },
    (error: unknown) => refuse(server, slot, `ERR the report could not be made: ${String(error)}`),
  );
}
