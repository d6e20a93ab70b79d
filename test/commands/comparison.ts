import { type AllowedDifference, allowedDifferences, type Unanswered } from './allowed-differences.js';
import type { Case, Step } from './case.js';
import { type CaseConnection, RawConnection, type RawReply } from './raw-connection.js';
import { pipelineOf, requestOf, wordsOf } from './request.js';
import { RoundRobinConnection } from './round-robin-connection.js';
import { matchesWithinTolerance } from './time-replies.js';
import { UsedKeys } from './used-keys.js';

const UNTIL_MS = 120_000;
/** How long to wait before concluding that Redis will not reply. It normally replies within a millisecond. */
const SILENCE_MS = 200;
const FLUSH_ALL = ['FLUSHALL'];
const TEXT_SHOWN_MAX = 600;
/** Matches the errors that our node returns when its peers do not respond in time. */
const UNAVAILABLE = /(?:^|\r\n)-(?:INDOUBT|NOREPLICAS|CLUSTERDOWN|TRYAGAIN) /;
const ATTEMPTS_MAX = 10;

/** Opens a connection for the steps of one case. */
type Connect = (steps: Case, resp: 2 | 3) => Promise<CaseConnection>;

/** The reference server (live or recorded), and the allowed differences from it. */
export interface Model {
  readonly open: Connect;
  readonly allowed: readonly AllowedDifference[];
}

/** Sends the same commands to Redis and to our server, and reports differing replies. */
export class Comparison {
  readonly #used = new Set<AllowedDifference>();
  readonly #keys = new UsedKeys();

  readonly #model: Model;
  readonly #openOurs: Connect;

  /** Numbers are ports. If several of our ports are given, steps go to them round-robin. */
  constructor(model: Model | number, ours: Connect | number, ...otherPorts: readonly number[]) {
    this.#model =
      typeof model === 'number' ? { open: () => RawConnection.open(model), allowed: allowedDifferences } : model;
    if (typeof ours !== 'number') this.#openOurs = ours;
    else if (otherPorts.length === 0) this.#openOurs = () => RawConnection.open(ours);
    else this.#openOurs = () => RoundRobinConnection.open([ours, ...otherPorts]);
  }

  /**
   * Runs a case on a new connection to each server, and returns a description of each mismatch. First flushes all
   * databases if `flushes` is set; otherwise deletes only the keys that cases use.
   */
  async differences(steps: Case, resp: 2 | 3, flushes = false): Promise<string[]> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const removal = this.#keys.removal();
      const preparation = pipelineOf([`HELLO ${resp}`, ...(flushes ? FLUSH_ALL : removal)]);
      const found = await this.#attempt(preparation, steps, resp);
      if (found !== undefined) return found;
      this.#keys.addAll();
    }
    return [`replicas did not answer in time in any of ${ATTEMPTS_MAX} attempts`];
  }

  /**
   * Runs a case once. Returns undefined if the attempt is inconclusive, because a stalled node was considered down by
   * its peers.
   */
  async #attempt(preparation: Buffer, steps: Case, resp: 2 | 3): Promise<string[] | undefined> {
    const [redis, ours] = await Promise.all([this.#model.open(steps, resp), this.#openOurs(steps, resp)]);
    const found: string[] = [];
    try {
      const [, prepared] = await Promise.all([redis.exchange(preparation), ours.exchange(preparation)]);
      if (UNAVAILABLE.test(prepared.bytes)) return undefined;
      const done: string[] = [];
      for (const step of steps) {
        this.#keys.add(step);
        const [theirReply, ourReply] = await Promise.all([sendStep(redis, step), sendStep(ours, step)]);
        if (UNAVAILABLE.test(ourReply.bytes)) return undefined;
        const text = textOf(step);
        done.push(text);
        if (!this.#agree(text, done, theirReply, ourReply)) {
          found.push(
            `${done.map(shown).join('\n')}\n  Redis: ${formatReply(theirReply)}\n  ours:  ${formatReply(ourReply)}`,
          );
        }
        if (theirReply.end !== 'open' || ourReply.end !== 'open') break;
      }
    } finally {
      redis.close();
      ours.close();
    }
    return found;
  }

  /** Sends input to which Redis does not reply. Returns a description if either server behaves unexpectedly. */
  async unanswered({ input, ours: expected }: Unanswered): Promise<string[]> {
    const [redis, ours] = await Promise.all([this.#model.open([], 2), this.#openOurs([], 2)]);
    const bytes = Buffer.from(input, 'latin1');
    const [theirReply, ourReply] = await Promise.all([redis.exchangeLast(bytes, SILENCE_MS), ours.exchangeLast(bytes)]);
    redis.close();
    ours.close();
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

  #agree(text: string, done: readonly string[], redis: RawReply, ours: RawReply): boolean {
    if (redis.end === 'late' || ours.end === 'late') return false;
    const [theirs, own] = [withEndMarker(redis), withEndMarker(ours)];
    if (theirs === own || matchesWithinTolerance(text, done, theirs, own)) return true;
    const allowed = this.#model.allowed.filter(
      ({ when, after }) => when.test(text) && (after === undefined || after.test(done.join('\n'))),
    );
    const difference = allowed.find(({ normalize }) => normalize(theirs) === normalize(own));
    if (difference !== undefined) this.#used.add(difference);
    return difference !== undefined;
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
