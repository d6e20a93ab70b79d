/** Sends the commands of a random run, and records where and when they ran. */
import type { Session } from '../../../cluster/routing/session.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { runCommand } from '../fixtures/run-handler.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';
import { ROUND_TRIP_MS } from '../world/wide-area.js';
import { nodeOf } from './linked-sites.js';

export interface Connection {
  readonly site: Scenario;
  readonly session: Session;
}

export interface Request {
  readonly site: Scenario;
  readonly startMs: number;
  /** Infinite unless the request has succeeded, because a failed write may take effect later. */
  endMs: number;
  reply: string | undefined;
}

const isUp = ({ machines }: Scenario): boolean => machines.some(({ node }) => node);
export const isAcknowledged = ({ reply }: Request): boolean => reply !== undefined;

export class Clients {
  readonly counts = { writes: 0, acknowledged: 0 };
  /** Error replies. A fault can only cause a failure. */
  readonly errors: string[] = [];
  /** The periods in which a site was cut off from all others. */
  readonly isolations: { site: Scenario; startMs: number; endMs: number }[] = [];
  readonly crashes: { site: Scenario; atMs: number }[] = [];

  constructor(
    readonly random: Prng,
    readonly sites: readonly Scenario[],
  ) {}

  /** Opens a session at a random running node. */
  connect(site = this.random.pick(this.sites.filter(isUp))): Connection {
    return { site, session: (this.random.pick(site.machines).node ?? nodeOf(site)).openSession() };
  }

  write(line: string, connection: Connection): Request {
    const { site } = connection;
    const request: Request = { site, startMs: site.nowMs, endMs: Number.POSITIVE_INFINITY, reply: undefined };
    this.counts.writes++;
    this.#send(connection, line, (reply) => {
      if (reply === undefined) return;
      request.reply = reply;
      request.endMs = site.nowMs;
      this.counts.acknowledged++;
    });
    return request;
  }

  /** Resolves to the words of the reply, or to undefined after a failure. Never settles if the node crashes. */
  read(line: string, connection: Connection): Promise<string[] | undefined> {
    return new Promise((resolve) => this.#send(connection, line, (reply) => resolve(reply?.split(' '))));
  }

  /** The values of a string, newest first. */
  siblings(key: string, { session }: Connection): Promise<Buffer[]> {
    return new Promise((resolve, reject) => {
      session.get(session.addressOf(DB, Buffer.from(key)), undefined, (_state, failure, object) => {
        if (failure !== undefined) reject(new Error(`could not read ${key}: ${failure.code}`));
        else resolve(object === undefined ? [] : decodeObject(object).siblings.map(({ value }) => Buffer.from(value)));
      });
    });
  }

  /** Whether the effect of `write` can have reached the site of `later` before that ended. */
  mayHaveSeen(later: Request, write: Request): boolean {
    if (later.site === write.site) return write.startMs <= later.endMs;
    const wereApart = this.isolations.some(
      ({ site, startMs, endMs }) =>
        (site === write.site || site === later.site) && startMs <= write.startMs && later.endMs <= endMs,
    );
    return !wereApart && write.startMs + ROUND_TRIP_MS.min / 2 <= later.endMs;
  }

  /** `Scenario.command` would poll for a crash, which takes too long while days pass. */
  #send({ session }: Connection, line: string, done: (reply: string | undefined) => void): void {
    const onReply = (failure: unknown, reply: string): void => {
      if (failure === undefined && /^-[A-Z]/.test(reply)) this.errors.push(`${line}: ${reply}`);
      done(failure === undefined ? reply : undefined);
    };
    runCommand(session, line.split(' '), onReply);
  }
}
