/**
 * Scripts that call a barrier, such as `FLUSHDB`, which cannot be rolled back. The script's job stops at the call, and
 * keeps its place in its client's order. Meanwhile the script runs up to the barrier in a transaction of its own, which
 * commits, and then the barrier runs. Later runs get the recorded replies up to there, and continue after it.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import { JobContext } from '../../net/connection/job-context.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';
import type { Stop } from '../../scripting/script-host.js';
import type { ScriptJob } from '../../scripting/script-runner.js';
import type { Call } from '../command.js';
import { type DetachedCall, runDetached } from './detached-call.js';
import { KeyListings } from './key-listings.js';
import { ScriptCalls } from './redis-call.js';

/** Ends the locked run of a transaction whose script calls a barrier. The transaction then runs without locks. */
export const NEEDS_NO_LOCKS: Failure = { code: 'Refused', reason: 'the script cannot run inside a transaction' };

/** Each barrier replays all earlier calls. */
const BARRIERS_MAX = 500;
const TOO_MANY: Failure = {
  code: 'Refused',
  reason: `a script may call FLUSHDB, FLUSHALL, SWAPDB or MIGRATE at most ${BARRIERS_MAX} times`,
};
const DIVERGED: Failure = {
  code: 'Refused',
  reason: 'it made other calls when it was restarted, for example because of math.random',
};

interface RecordedCall {
  /** The concatenated arguments. */
  readonly request: Buffer;
  readonly reply: Buffer;
  /** The selected database after the call. */
  readonly selected: number;
}

/** One run of a script, up to its next barrier. */
export interface Segment {
  readonly calls: RecordedCall[];
  barrier: DetachedCall | undefined;
  outbox: readonly Outgoing[];
}

/** Runs the script once. `within` is the part of `keys` with which the runner stops or rolls back the run. */
type RunSegment = (keys: Keys, within: ScriptJob['within'], segment: Segment, end: () => void) => void;

/** What one call of a script has committed so far. */
export class ScriptBarriers {
  readonly calls: RecordedCall[] = [];
  readonly outbox: Outgoing[] = [];
  /** Set if the script cannot continue. */
  failure: Failure | undefined;
  #count = 0;

  constructor(
    private readonly call: Call,
    private readonly wanted: readonly WantedKey[],
    private readonly runSegment: RunSegment,
  ) {}

  /** Commits the script's writes up to its next barrier, and runs that. Never rejects. */
  readonly passNext = async (): Promise<void> => {
    const { server, connection, args: request } = this.call;
    // The client's own session would wait for the script's job.
    const session = connection.clusterSession.openWithinJob();
    const segment = ++this.#count > BARRIERS_MAX ? TOO_MANY : await this.#commitSegment(session);
    if ('code' in segment) this.failure = segment;
    if ('code' in segment || segment.barrier === undefined) return;
    const { args, job } = segment.barrier;
    const { selected, user } = job;
    const reply = await runDetached(server, connection, {
      ...segment.barrier,
      job: new JobContext(session, selected, user),
    });
    for (const call of segment.calls) this.calls.push(call);
    for (const message of segment.outbox) this.outbox.push(message);
    this.calls.push({ request: Buffer.concat(args), reply, selected });
    KeyListings.forget(request);
  };

  #commitSegment(session: Keys): Promise<Segment | Failure> {
    let segment: Segment;
    const run = (keys: Keys, end: () => void): void => {
      const current: Segment = { calls: [], barrier: undefined, outbox: [] };
      segment = current;
      const undo = keys.savepoint();
      this.runSegment(keys, keepingWrites(keys, current), current, () => {
        // The data has changed, so that the script no longer calls a barrier. Its own job will run it.
        if (current.barrier === undefined) undo?.();
        end();
      });
    };
    return new Promise((resolve) => session.transact(this.wanted, run, (failure) => resolve(failure ?? segment), true));
  }
}

/** The runner rolls back a script that stops, which it must not do at a barrier. */
function keepingWrites(keys: Keys, segment: Segment): ScriptJob['within'] {
  const unlessAtBarrier = (action: (() => void) | undefined) => () => {
    if (segment.barrier === undefined) action?.();
  };
  return {
    get missing() {
      return keys.missing;
    },
    get graceMs() {
      return keys.graceMs ?? 0;
    },
    abortRun: unlessAtBarrier(() => keys.abortRun()),
    savepoint: () => unlessAtBarrier(keys.savepoint()),
    requireOwnBatch: () => keys.requireOwnBatch(),
    fetchMissing: async () => (await keys.fetchMissing?.()) === true,
  };
}

/** Replays the committed calls of a script before it runs any. With a `segment`, it records those. */
export class ResumedCalls extends ScriptCalls {
  #replayed = 0;

  constructor(
    private readonly barriers: ScriptBarriers,
    private readonly segment: Segment | undefined,
    ...rest: ConstructorParameters<typeof ScriptCalls>
  ) {
    super(...rest);
    for (const message of segment === undefined ? barriers.outbox : []) this.job.outbox?.push(message);
  }

  override call(args: Buffer[], resp: RespVersion, canPause = false): Buffer | Stop {
    const { calls, failure } = this.barriers;
    const request = Buffer.concat(args);
    const recorded = calls.at(this.#replayed);
    if (failure !== undefined || recorded?.request.equals(request) === false) {
      this.job.keys.abortRun(failure ?? DIVERGED);
      return 'again';
    }
    if (recorded !== undefined) return this.#replay(args, recorded);
    const reply = super.call(args, resp, canPause);
    if (Buffer.isBuffer(reply))
      this.segment?.calls.push({ request, reply: Buffer.from(reply), selected: this.job.selected });
    return reply;
  }

  protected override stopAt(barrier: DetachedCall): void {
    if (this.segment === undefined) super.stopAt(barrier);
    else Object.assign(this.segment, { barrier, outbox: [...(this.job.outbox ?? [])] });
  }

  #replay(args: readonly Buffer[], { reply, selected }: RecordedCall): Buffer {
    this.#replayed++;
    if (selected !== this.job.selected) this.select(selected);
    const command = this.server.commands.resolve(args);
    if (command !== undefined) this.rights.record.ran(command, args, selected, reply);
    return reply;
  }
}
