/**
 * Answers the steps of other nodes' searches. Every query gets a response within `POLL_MS`. A step that takes longer, or
 * whose result has several pieces, stays as a job, which its coordinator polls.
 */

import { FieldWriter, MalformedFields, tryDecode } from '../../../cluster/bytes/byte-fields.js';
import { decode, encode, type ValueOf } from '../../../cluster/bytes/codecs.js';
import type { Timer } from '../../../cluster/ports/timers.js';
import type { World } from '../../../cluster/ports/world.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { QUERY_KIND, type Queries, type QueryResponder } from '../../../cluster/wire/queries.js';
import { parseRequest } from '../query/parse-request.js';
import type { IndexRegistry } from '../registry/index-registry.js';
import { SearchError } from '../search-error.js';
import { Declined, Interruption } from './interruption.js';
import { QUORUMS_DIFFER } from './keyspace-changes.js';
import { JOB_IDLE_MS, JOBS_MAX, POLL_MS, type SearchThresholds } from './limits.js';
import type { LocalSteps } from './local-steps.js';
import { JOB_ID, RESPONSE, type Response, type ResultOf, STEP_QUERY, STEPS, type StepName } from './messages.js';
import { randomId } from './ownership.js';
import type { Task } from './task.js';

export interface ResponderParts {
  readonly world: Pick<World, 'timers' | 'random'>;
  readonly registry: IndexRegistry;
  readonly steps: LocalSteps;
  readonly thresholds: SearchThresholds;
  newTask(): Task;
}

interface Job {
  readonly id: number;
  readonly from: NodeId;
  readonly task: Task;
  /** Returns the next response. Undefined while the step runs. */
  next: (() => Response | undefined) | undefined;
  /** Set while a query waits. */
  respond: ((reply: Buffer) => void) | undefined;
  timer: Timer | undefined;
}

const NOTHING = Buffer.alloc(0);
const DECLINED: Response = { kind: 'declined', shards: [], error: '' };
const STEP_NAMES = new Map(Object.entries(STEPS).map(([name, { code }]) => [code, name as StepName]));

export class Responder {
  readonly #jobs = new Map<number, Job>();
  #isClosed = false;

  constructor(
    queries: Queries,
    private readonly parts: ResponderParts,
  ) {
    queries.on(QUERY_KIND.searchStep, this.#start);
    queries.on(QUERY_KIND.searchPoll, this.#poll);
    queries.on(QUERY_KIND.searchCancel, this.#cancel);
  }

  get jobCount(): number {
    return this.#jobs.size;
  }

  close(): void {
    this.#isClosed = true;
    for (const job of this.#jobs.values()) this.#drop(job);
  }

  readonly #start: QueryResponder = (from, body, respond) => {
    const query = tryDecode(() => decode(STEP_QUERY, Buffer.from(body)));
    const name = query && STEP_NAMES.get(query.code);
    if (query === undefined || name === undefined) return respond(NOTHING);
    if (this.#isClosed || this.#jobs.size >= JOBS_MAX) return respond(encode(RESPONSE, DECLINED));
    const id = randomId(this.parts.world.random);
    const job: Job = { id, from, task: this.parts.newTask(), next: undefined, respond, timer: undefined };
    this.#jobs.set(id, job);
    this.#advance(job);
    void this.#run(job, name, query)
      .catch((error: unknown) => {
        const response = responseTo(error);
        return () => response;
      })
      .then((next) => {
        job.next = next;
        if (job.respond !== undefined) this.#advance(job);
      });
  };

  readonly #poll: QueryResponder = (from, body, respond) => {
    const job = this.#find(from, body);
    if (job === undefined || job.respond !== undefined) return respond(encode(RESPONSE, DECLINED));
    job.respond = respond;
    this.#advance(job);
  };

  readonly #cancel: QueryResponder = (from, body, respond) => {
    const job = this.#find(from, body);
    if (job !== undefined) this.#drop(job);
    respond(NOTHING);
  };

  #find(from: NodeId, body: Buffer): Job | undefined {
    const job = this.#jobs.get(tryDecode(() => decode(JOB_ID, body)) ?? 0);
    return job?.from === from ? job : undefined;
  }

  async #run<N extends StepName>(job: Job, name: N, query: ValueOf<typeof STEP_QUERY>): Promise<() => Response> {
    const { registry, steps, thresholds } = this.parts;
    const body = decode(STEPS[name].body, query.body);
    if (registry.get(query.name)?.id !== query.id) await registry.sync();
    const index = registry.get(query.name);
    if (index?.id !== query.id) throw new Declined();
    if (index.shards.layout !== query.layout) throw new Declined([], QUORUMS_DIFFER);
    const request = query.args.length === 0 ? undefined : parseRequest(index.definition, query.args);
    const result = await steps.run(job.task, { name, index, request, token: query.token, body });
    return piecesOf(name, result, job.id, thresholds.pieceBytes);
  }

  /** Responds to the waiting query now, or else when the step ends or the time is up. */
  #advance(job: Job): void {
    if (job.next !== undefined) this.#send(job, job.next());
    else this.#after(job, POLL_MS, () => this.#send(job, { kind: 'pending', job: job.id }));
  }

  #send(job: Job, response: Response | undefined): void {
    const { respond } = job;
    job.respond = undefined;
    if (response !== undefined && 'job' in response && response.job !== 0)
      this.#after(job, JOB_IDLE_MS, () => this.#drop(job));
    else this.#drop(job);
    respond?.(response === undefined ? NOTHING : encode(RESPONSE, response));
  }

  #after(job: Job, ms: number, callback: () => void): void {
    job.timer?.stop();
    job.timer = this.parts.world.timers.after(ms, callback);
  }

  #drop(job: Job): void {
    job.respond?.(encode(RESPONSE, DECLINED));
    job.respond = undefined;
    job.timer?.stop();
    job.task.end();
    this.#jobs.delete(job.id);
  }
}

/** Returns a function that encodes the next piece of the result. */
export function piecesOf<N extends StepName>(
  name: N,
  { head, items }: ResultOf<N>,
  job: number,
  pieceBytes: number,
): () => Response {
  const step = STEPS[name];
  let sent: number | undefined;
  return () => {
    const writer = new FieldWriter();
    if (sent === undefined) step.head.write(writer, head);
    sent ??= 0;
    while (sent < items.length && writer.length < pieceBytes) step.item.write(writer, items[sent++]);
    return { kind: 'piece', job: sent < items.length ? job : 0, bytes: writer.finish() };
  };
}

/** Undefined stands for the empty response. */
function responseTo(error: unknown): Response | undefined {
  if (error instanceof Declined) return { kind: 'declined', shards: error.shards, error: error.error };
  if (error instanceof Interruption) return DECLINED;
  if (error instanceof SearchError) return { kind: 'error', error: error.message };
  if (error instanceof MalformedFields) return undefined;
  throw error;
}
