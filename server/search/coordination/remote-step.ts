/** Runs a step of a search on another node, and collects the pieces of its result. */

import { FieldReader, tryDecode } from '../../../cluster/bytes/byte-fields.js';
import { decode, encode } from '../../../cluster/bytes/codecs.js';
import { FRAME_BYTES_MIN } from '../../../cluster/wire/limits.js';
import type { CallError } from '../../../cluster/wire/peer-calls.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';
import { SearchError } from '../search-error.js';
import type { SearchPaths } from './counters.js';
import { Declined } from './interruption.js';
import type { Step } from './local-steps.js';
import {
  type HeadOf,
  type ItemOf,
  JOB_ID,
  RESPONSE,
  type ResultOf,
  STEP_QUERY,
  STEPS,
  type StepName,
} from './messages.js';
import type { Task } from './task.js';

export type Send = (kind: number, body: Buffer) => Promise<Buffer | CallError>;

export function encodeStep<N extends StepName>({ name, index, request, token, body }: Step<N>): Buffer {
  return encode(STEP_QUERY, {
    code: STEPS[name].code,
    name: index.definition.name,
    id: index.id,
    layout: index.shards.layout,
    token,
    args: request?.args ?? [],
    body: encode(STEPS[name].body, body),
  });
}

/** Rejects with `Declined` if the node fails in any way, and with its `SearchError`. */
export async function runRemoteStep<N extends StepName>(
  task: Task,
  send: Send,
  step: Step<N>,
  paths: SearchPaths,
): Promise<ResultOf<N>> {
  const row = STEPS[step.name];
  const query = encodeStep(step);
  if (query.length > FRAME_BYTES_MIN) throw new SearchError('ERR the query is too long to be sent to other nodes');
  const items: ItemOf<N>[] = [];
  let head: HeadOf<N> | undefined;
  const readPiece = (bytes: Buffer): HeadOf<N> => {
    const reader = new FieldReader(bytes);
    let heldBytes = 0;
    head ??= row.head.read(reader);
    while (!reader.isAtEnd()) heldBytes += row.bytesOf(items[items.push(row.item.read(reader)) - 1]);
    task.reserve(heldBytes);
    return head;
  };
  let job = 0;
  try {
    for (let reply = await send(QUERY_KIND.searchStep, query); ;) {
      const bytes = reply;
      const response = typeof bytes === 'string' ? undefined : tryDecode(() => decode(RESPONSE, bytes));
      job = response !== undefined && 'job' in response ? response.job : 0;
      task.check();
      paths['replica failed'] += Number(response === undefined);
      if (response === undefined) throw new Declined();
      if (response.kind === 'declined') throw new Declined(response.shards, response.error);
      if (response.kind === 'error') throw new SearchError(response.error);
      if (response.kind === 'piece') {
        const read = tryDecode(() => readPiece(response.bytes));
        if (read === undefined) throw new Declined();
        if (job === 0) return { head: read, items };
      }
      paths[response.kind === 'piece' ? 'result in pieces' : 'step polled']++;
      reply = await send(QUERY_KIND.searchPoll, encode(JOB_ID, job));
    }
  } finally {
    if (job !== 0) void send(QUERY_KIND.searchCancel, encode(JOB_ID, job));
  }
}
