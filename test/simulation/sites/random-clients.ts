/** Sends the commands of a random run, and records where and when they ran. */
import type { ClusterNode } from '../../../cluster/node.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { Connection } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';
import { ROUND_TRIP_MS } from '../world/wide-area.js';
import { nodeOf } from './linked-sites.js';

export class SiteConnection extends Connection {
  constructor(
    readonly site: Scenario,
    node: ClusterNode,
  ) {
    super(node);
  }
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

  /** Connects to a random running node. */
  connect(site = this.random.pick(this.sites.filter(isUp))): SiteConnection {
    return new SiteConnection(site, this.random.pick(site.machines).node ?? nodeOf(site));
  }

  write(line: string, connection: SiteConnection): Request {
    const { site } = connection;
    const request: Request = { site, startMs: site.nowMs, endMs: Number.POSITIVE_INFINITY, reply: undefined };
    this.counts.writes++;
    void this.#send(connection, line).then((reply) => {
      if (reply === undefined) return;
      request.reply = reply;
      request.endMs = site.nowMs;
      this.counts.acknowledged++;
    });
    return request;
  }

  /** Resolves to the words of the reply, or to undefined after a failure. Never settles if the node crashes. */
  async read(line: string, connection: SiteConnection): Promise<string[] | undefined> {
    return (await this.#send(connection, line))?.split(' ');
  }

  /** The values of a string, newest first. */
  siblings(key: string, { session }: SiteConnection): Promise<Buffer[]> {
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
  async #send(connection: Connection, line: string): Promise<string | undefined> {
    const reply = await connection.send(line.split(' '));
    if (isFailure(reply)) return undefined;
    if (/^-[A-Z]/.test(reply)) this.errors.push(`${line}: ${reply}`);
    return reply;
  }
}
