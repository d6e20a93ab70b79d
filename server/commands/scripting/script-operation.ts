/**
 * Runs a script as a multi-key transaction: predicts its keys, executes it, and collects its reply and published
 * messages.
 */

import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import type { Keys, TransactionBody } from '../../../cluster/executor/keys.js';
import { toRead, type WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { KeyPrediction } from '../../scripting/key-predictor.js';
import { nameOf, type ScriptRequest } from '../../scripting/script-host.js';
import type { ScriptJob } from '../../scripting/script-runner.js';
import { isKeyAllowed } from '../arguments/key-argument.js';
import type { Call } from '../command.js';
import { failureText } from '../errors.js';
import type { ForwardedJob } from '../forwarding/forwarded-job.js';
import { JobForwarding } from '../forwarding/job-forwarding.js';
import { RemoteCaller } from '../forwarding/run-requests.js';
import { ScriptRecord } from '../forwarding/script-record.js';
import { ScriptCalls, type ScriptRights } from './redis-call.js';
import { NEEDS_NO_LOCKS, ResumedCalls, ScriptBarriers, type Segment } from './script-barriers.js';
import { routeOf } from './script-route.js';

/** The predictor learns from this many of a script's declared keys, missing keys and arguments. */
const LEARNED_KEYS_MAX = 256;

/** Runs a script, and holds the reply and the effects of its last run. */
export class ScriptExecution {
  readonly reply: ReplyBuffer;
  /** Messages published by the script, buffered until it commits. */
  readonly outbox: Outgoing[] = [];
  readonly record: ScriptRecord;
  /** Set if another node has forwarded the script. */
  readonly #remote: RemoteCaller | undefined;
  #barriers: ScriptBarriers | undefined;

  constructor(
    protected readonly call: Call,
    private readonly invocation: ScriptRequest,
  ) {
    const { server, connection, caller } = call;
    this.#remote = caller instanceof RemoteCaller ? caller : undefined;
    this.reply = connection.replies.newBuffer();
    this.reply.resp = invocation.resp;
    this.record = new ScriptRecord(server, this.#remote?.origin.isMonitored);
  }

  execute(
    within: Keys,
    end: () => void,
    uses: ScriptRights['uses'],
    control: ScriptJob['within'] = within,
    segment?: Segment,
  ): void {
    const { server, connection } = this.call;
    const { script, keys, args, command, isReadonly, allowsOom } = this.invocation;
    const { record } = this;
    const remote = this.#remote;
    const rights = { isReadonly, writesAnyway: allowsOom, uses, record, request: command, remote, barriers: this };
    const barriers = this.#barriers;
    const job = this.call.job.nested('script', within, this.outbox);
    server.scripting.runner.run({
      script,
      keys,
      args,
      command,
      within: control,
      isForwarded: this.#remote !== undefined,
      hasCommitted: this.#hasCommitted,
      reply: this.reply,
      clock: server.clock,
      limitMs: server.config.luaTimeLimit,
      begin: () => this.begin(),
      host: (budget) =>
        barriers === undefined
          ? new ScriptCalls(server, connection, job, rights, budget)
          : new ResumedCalls(barriers, segment, server, connection, job, rights, budget),
      end,
    });
  }

  stopAtBarrier(keys: Keys): void {
    if (this.call.job.holdsLocks) {
      // A run on guessed values may not be the one that counts.
      keys.abortRun(keys.missing?.length === 0 ? NEEDS_NO_LOCKS : undefined);
      return;
    }
    const wanted = this.invocation.keys
      .filter((key) => isKeyAllowed(this.call.server, key))
      .map((key) => toRead(this.call.job.addressOf(key)));
    this.#barriers ??= new ScriptBarriers(this.call, wanted, (within, control, segment, end) =>
      this.execute(within, end, undefined, control, segment),
    );
    keys.rerunAfter?.(this.#barriers.passNext);
  }

  get #hasCommitted(): boolean {
    return this.#barriers !== undefined && this.#barriers.calls.length > 0;
  }

  protected errorText(failure: Failure): string {
    if (!this.#hasCommitted) return failureText(failure);
    const reason = 'reason' in failure ? failure.reason : 'too few replicas have responded';
    return `INDOUBT the script has failed after a command that cannot be rolled back, such as FLUSHDB: ${reason}`;
  }

  protected begin(): void {
    if (this.outbox.length > 0) this.outbox.length = 0;
    this.record.begin();
    this.reply.clear();
  }
}

/** A script call on the origin node, to which the client is connected. */
export class ScriptOperation extends ScriptExecution {
  readonly wanted: readonly WantedKey[];
  /** Set if the script may run at another node. */
  readonly forwarded: ForwardedJob | undefined;
  readonly #forwarding: JobForwarding;
  readonly #name: string;
  readonly #db: number;
  readonly #expected: KeyPrediction;
  /** Whether this node is expected to lead all keys of the script. */
  #isLeader: boolean;
  /** Predicted undeclared keys that the script has not used yet. */
  #unused: Set<string> | undefined;

  constructor(call: Call, invocation: ScriptRequest) {
    super(call, invocation);
    const { server, connection, job } = call;
    const { script, args } = invocation;
    const { clusterSession } = connection;
    const { db } = job;
    this.#db = db;
    this.#forwarding = JobForwarding.of(server);
    const { name: routeName, wanted, here, forwarded } = routeOf(call, invocation);
    this.#name = routeName;
    this.forwarded = forwarded;
    this.#isLeader = here === 'leader';
    const isAtLeader = here !== undefined || this.#goesToLeader;
    // Undeclared keys are predicted from the declared ones. Skip that unless a missing key would force a rerun.
    const named = isAtLeader ? [] : wanted.slice(0, LEARNED_KEYS_MAX).map(({ address }) => address.key);
    this.#expected = server.scripting.keyPredictor.predict(
      nameOf(script),
      named,
      args.length > LEARNED_KEYS_MAX ? args.slice(0, LEARNED_KEYS_MAX) : args,
    );
    const { names } = this.#expected;
    if (names.length > 0) this.#unused = new Set(names);
    for (const name of names)
      if (isKeyAllowed(server, name))
        wanted.push({ address: clusterSession.internedAddressOf(db, bytesOfText(name)), reads: true, isGuess: true });
    const { strict } = server.node;
    // Some clients, such as Redisson, declare a channel as a key. So a non-strict key declared alongside strict keys is
    // rejected only if the script uses it.
    const isStrict = strict.isOn && wanted.some(({ address, isGuess }) => !isGuess && strict.covers(address));
    this.wanted = isStrict ? wanted.filter(({ address }) => strict.covers(address)) : wanted;
  }

  /** May be called several times. Only the last run takes effect. */
  readonly run: TransactionBody = (within, end) => {
    const uses = this.#unused && ((key: Buffer) => this.#unused?.delete(binaryText(key)));
    const ran = (): void => {
      if (within.missing?.length) this.#missed(within.missing.slice(0, LEARNED_KEYS_MAX));
      end();
    };
    this.execute(within, ran, uses);
  };

  get #goesToLeader(): boolean {
    return this.forwarded?.spansLeaders === false && !this.forwarded.isUnsuited;
  }

  #missed(missing: readonly Address[]): void {
    const isAtLeader = this.#isLeader || this.#goesToLeader;
    if (!isAtLeader) this.#expected.recordMissing(missing.filter(({ db }) => db === this.#db).map(({ key }) => key));
    else if (this.call.connection.clusterSession.soleLeader([this.wanted[0], ...missing.map(toRead)]) === undefined) {
      this.#isLeader = false;
      if (this.forwarded === undefined) this.#forwarding.noteUnsuited(this.#name);
      else this.forwarded.markUnsuitable();
    }
  }

  /**
   * Finishes the call. Returns an error if `reply` and `outbox` must be discarded. `by` is the command that ran the
   * script.
   */
  ended(failure: Failure | undefined, by: Command | undefined): string | undefined {
    this.#expected.finish((key) => this.#unused?.has(key) !== true);
    if (failure !== undefined) return this.errorText(failure);
    if (this.#isLeader) this.#forwarding.noteSuited(this.#name);
    this.record.ended(by, this.reply.first());
    return undefined;
  }

  protected override begin(): void {
    super.begin();
    if (this.#unused !== undefined && this.#unused.size < this.#expected.names.length)
      this.#unused = new Set(this.#expected.names);
  }
}
