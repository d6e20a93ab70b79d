import { type AllowedDifference, allowedDifferences, type Unanswered } from './allowed-differences.js';
import type { Case, Step } from './case.js';
import { type CaseConnection, RawConnection, type RawReply } from './raw-connection.js';
import { Reference } from './reference.js';
import { pipelineOf, requestOf, wordsOf } from './request.js';
import { RoundRobinConnection } from './round-robin-connection.js';
import { matchesWithinTolerance } from './time-replies.js';
import { UsedKeys } from './used-keys.js';

const UNTIL_MS = 120_000;
/** How long to wait before concluding that Redis will not reply. It normally replies within a millisecond. */
const SILENCE_MS = 200;
const FLUSH_ALL = ['FLUSHALL'];
const TEXT_SHOWN_MAX = 4000;
/** Matches the errors that our node returns when its peers do not respond in time. */
const UNAVAILABLE = /(?:^|\r\n)-(?:INDOUBT|NOREPLICAS|CLUSTERDOWN|TRYAGAIN) /;
const ATTEMPTS_MAX = 10;

/** Opens a connection for the steps of one case. */
type Connect = (steps: Case, resp: 2 | 3) => Promise<CaseConnection>;

/** The reference server, and the allowed differences from it. */
interface Model {
  readonly reference: Reference;
  readonly allowed: readonly AllowedDifference[];
}

/** One server's replies to a case. */
interface Played {
  /** Unix time, which is needed to compare times with recorded ones. */
  readonly startedMs: number;
  readonly prepared: RawReply;
  readonly replies: readonly RawReply[];
}

/** Sends the same commands to Redis and to our server, and reports differing replies. */
export class Comparison {
  readonly #used = new Set<AllowedDifference>();
  readonly #keys = new UsedKeys();

  readonly #model: Model;
  readonly #openOurs: Connect;

  /** Numbers are ports. If several of our ports are given, steps go to them round-robin. */
  constructor(model: Model | Reference, ours: Connect | number, ...otherPorts: readonly number[]) {
    this.#model = model instanceof Reference ? { reference: model, allowed: allowedDifferences } : model;
    if (typeof ours !== 'number') this.#openOurs = ours;
    else if (otherPorts.length === 0) this.#openOurs = () => RawConnection.open(ours);
    else this.#openOurs = () => RoundRobinConnection.open([ours, ...otherPorts]);
  }

  /**
   * Runs a case on a new connection to each server, and returns a description of each mismatch. First flushes all
   * databases if `flushes` is set; otherwise deletes only the keys that cases use.
   */
  async differences(steps: Case, resp: 2 | 3, flushes = false): Promise<string[]> {
    const preparation = (): Buffer => pipelineOf([`HELLO ${resp}`, ...(flushes ? FLUSH_ALL : this.#keys.removal())]);
    let setup = preparation();
    for (const step of steps) this.#keys.add(step);
    const redis = await this.#model.reference.observe([steps, resp], async (port) =>
      play(await RawConnection.open(port), setup, steps),
    );
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const ours = await play(await this.#openOurs(steps, resp), setup, steps);
      // An attempt is inconclusive if a stalled node was considered down by its peers.
      if (![ours.prepared, ...ours.replies].some(({ bytes }) => UNAVAILABLE.test(bytes)))
        return this.#mismatches(steps, redis, ours);
      this.#keys.addAll();
      setup = preparation();
      this.#keys.addAll();
    }
    return [`replicas did not answer in time in any of ${ATTEMPTS_MAX} attempts`];
  }

  #mismatches(steps: Case, redis: Played, ours: Played): string[] {
    const texts = steps.map(textOf);
    return redis.replies.slice(0, ours.replies.length).flatMap((theirs, at) => {
      const [own, done] = [ours.replies[at], texts.slice(0, at + 1)];
      if (this.#agree(texts[at], done, theirs, own, ours.startedMs - redis.startedMs)) return [];
      return [`${done.map(shown).join('\n')}\n  Redis: ${formatReply(theirs)}\n  ours:  ${formatReply(own)}`];
    });
  }

  /** Sends input to which Redis does not reply. Returns a description if either server behaves unexpectedly. */
  async unanswered({ input, ours: expected }: Unanswered): Promise<string[]> {
    const send = (connection: CaseConnection, deadlineMs?: number): Promise<RawReply> =>
      connection.exchangeLast(Buffer.from(input, 'latin1'), deadlineMs).finally(() => connection.close());
    const theirReply = await this.#model.reference.observe(input, async (port) =>
      send(await RawConnection.open(port), SILENCE_MS),
    );
    const ourReply = await send(await this.#openOurs([], 2));
    const isAsExpected =
      theirReply.bytes === '' &&
      theirReply.end === 'late' &&
      ourReply.end === 'closed' &&
      expected.test(ourReply.bytes);
    return isAsExpected
      ? []
      : [`${shown(input)}\n  Redis: ${formatReply(theirReply)}\n  ours:  ${formatReply(ourReply)}`];
  }

  /** The allowed differences that did not occur. */
  unusedDifferences(): string[] {
    return this.#model.allowed
      .filter((difference) => !this.#used.has(difference) && difference.mayBeAbsent !== true)
      .map(({ reason }) => reason);
  }

  #agree(text: string, done: readonly string[], redis: RawReply, ours: RawReply, elapsedMs: number): boolean {
    if (redis.end === 'late' || ours.end === 'late') return false;
    const [theirs, own] = [withEndMarker(redis), withEndMarker(ours)];
    if (theirs === own || matchesWithinTolerance(text, done, theirs, own, elapsedMs)) return true;
    const allowed = this.#model.allowed.filter(
      ({ when, after }) => when.test(text) && (after === undefined || after.test(done.join('\n'))),
    );
    const difference = allowed.find(({ normalize }) => normalize(theirs) === normalize(own));
    if (difference !== undefined) this.#used.add(difference);
    return difference !== undefined;
  }
}

async function play(connection: CaseConnection, setup: Buffer, steps: Case): Promise<Played> {
  try {
    const prepared = await connection.exchange(setup);
    const startedMs = Date.now();
    const replies: RawReply[] = [];
    for (const step of steps) {
      const reply = await sendStep(connection, step);
      replies.push(reply);
      if (reply.end !== 'open') break;
    }
    return { startedMs, prepared, replies };
  } finally {
    connection.close();
  }
}

/** Sends a step and returns the reply. An `until` step is repeated until its reply matches or it times out. */
export async function sendStep(connection: CaseConnection, step: Step): Promise<RawReply> {
  if (typeof step === 'string') return connection.exchange(requestOf(wordsOf(step)));
  if ('raw' in step) return connection.exchange(Buffer.from(step.raw, 'latin1'));
  if ('rawLast' in step) return connection.exchangeLast(Buffer.from(step.rawLast, 'latin1'));
  if ('last' in step) return connection.exchangeLast(requestOf(wordsOf(step.last)));
  const request = requestOf(wordsOf(step.until));
  const endMs = performance.now() + UNTIL_MS;
  for (;;) {
    const reply = await connection.exchange(request);
    if (reply.bytes === step.reply || performance.now() > endMs) return reply;
  }
}

function withEndMarker({ bytes, end }: RawReply): string {
  return end === 'open' ? bytes : `${bytes}<${end}>`;
}

export function textOf(step: Step): string {
  if (typeof step === 'string') return step;
  if ('raw' in step) return step.raw;
  if ('rawLast' in step) return step.rawLast;
  return 'last' in step ? step.last : step.until;
}

function shown(text: string): string {
  const quoted = JSON.stringify(text);
  return quoted.length > TEXT_SHOWN_MAX ? `${quoted.slice(0, TEXT_SHOWN_MAX)}… (${text.length} bytes)` : quoted;
}

function formatReply({ bytes, end }: RawReply): string {
  return shown(bytes) + (end === 'open' ? '' : `, ${end}`);
}
