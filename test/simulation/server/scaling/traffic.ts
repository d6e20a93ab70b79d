/** Counts the frames and socket writes between all simulated nodes. */
import { BatchedWriter } from '../../../../cluster/wire/batched-writer.js';
import { messageName } from '../../../../cluster/wire/messages.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND, Queries } from '../../../../cluster/wire/queries.js';

const KIND_OFFSET = 4;
const COMMIT_NOTICE = 'commit notice';
const QUERY_NAMES = new Map<number, string>(Object.entries(QUERY_KIND).map(([name, kind]) => [kind, name]));

/** The subjects of the frames that no single request causes, by the work that sends them. A PING is not counted. */
export const BACKGROUND = {
  heartbeats: ['PONG'],
  gossip: ['gossip'],
  'load reports': ['load', 'delays'],
  'anti-entropy': ['treeNodes', 'leafKeys'],
  'clock checks': ['clock', 'stamp'],
  reaping: ['reap'],
  /** At most one follows each record, after a delay. */
  'commit notices': [COMMIT_NOTICE],
} as const;
const BACKGROUND_SUBJECTS = new Set<string>(Object.values(BACKGROUND).flat());

export class Tally {
  /** By subject: the kind of the frame, or of the query that it carries or answers. */
  readonly bySubject = new Map<string, number>();
  /** The frames of background work are left out of these. */
  frames = 0;
  bytes = 0;
  writes = 0;
  /** Commit records, counted once for each witness. */
  records = 0;

  framesOf(subjects: readonly string[]): number {
    return subjects.reduce((sum, subject) => sum + (this.bySubject.get(subject) ?? 0), 0);
  }
}

export class Traffic {
  #tally = new Tally();
  /** Set while a query or its response is sent. */
  #subject: string | undefined;

  /** Returns the traffic while `action` runs. */
  async during(action: () => Promise<unknown>): Promise<Tally> {
    const tally = new Tally();
    this.#tally = tally;
    await action();
    this.#tally = new Tally();
    return tally;
  }

  /** Patches the peer protocol of all nodes, and returns a function that restores it. */
  observe(): () => void {
    const traffic = this;
    const { appended, flush } = BatchedWriter.prototype;
    const { query } = Peer.prototype;
    const { dispatch } = Queries.prototype;
    const frameStarts = new WeakMap<BatchedWriter, number>();
    const withRequests = new WeakSet<BatchedWriter>();
    BatchedWriter.prototype.appended = function (this: BatchedWriter) {
      const start = frameStarts.get(this) ?? 0;
      const subject = traffic.#subject ?? messageName(this.out.bytes[start + KIND_OFFSET]);
      if (traffic.#count(subject, this.out.length - start)) withRequests.add(this);
      frameStarts.set(this, this.out.length);
      appended.call(this);
    };
    BatchedWriter.prototype.flush = function (this: BatchedWriter) {
      if (withRequests.delete(this)) traffic.#tally.writes++;
      frameStarts.delete(this);
      flush.call(this);
    };
    Peer.prototype.query = function (this: Peer, handler, body) {
      const subject = subjectOf(body);
      if (subject === 'batch') traffic.#tally.records++;
      traffic.#about(subject, () => query.call(this, handler, body));
    };
    Queries.prototype.dispatch = function (this: Queries, from, body, respond, address) {
      const subject = subjectOf(body);
      dispatch.call(this, from, body, (reply) => traffic.#about(subject, () => respond(reply)), address);
    };
    return () => {
      Object.assign(BatchedWriter.prototype, { appended, flush });
      Peer.prototype.query = query;
      Queries.prototype.dispatch = dispatch;
    };
  }

  #about(subject: string | undefined, send: () => void): void {
    const outer = this.#subject;
    this.#subject = subject;
    send();
    this.#subject = outer;
  }

  /** Returns false for a frame of background work. */
  #count(subject: string, bytes: number): boolean {
    const tally = this.#tally;
    tally.bySubject.set(subject, tally.framesOf([subject]) + 1);
    if (BACKGROUND_SUBJECTS.has(subject)) return false;
    tally.frames++;
    tally.bytes += bytes;
    return true;
  }
}

/** A record with the id 0 only reports the quorum of earlier ones. */
function subjectOf(query: Buffer): string | undefined {
  return query[0] === QUERY_KIND.batch && query.readBigUInt64LE(1) === 0n ? COMMIT_NOTICE : QUERY_NAMES.get(query[0]);
}
