/**
 * Runs a script as a multi-key transaction: predicts its keys, executes it, and collects its reply and published
 * messages.
 */

import { type FieldReader, readFields } from '../../../cluster/bytes/byte-fields.js';
import { BYTES, enumOf, fieldsOf, listOf, TEXT } from '../../../cluster/bytes/codecs.js';
import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import type { ForwardableProgram } from '../../../cluster/executor/jobs.js';
import type { Keys, TransactionBody } from '../../../cluster/executor/keys.js';
import { toRead, type WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { JobContext, PortableContext } from '../../net/connection/job-context.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { KeyPrediction } from '../../scripting/key-predictor.js';
import { nameOf, type ScriptRequest } from '../../scripting/script-host.js';
import { failureText } from '../errors.js';
import type { Server } from '../server.js';
import { ScriptCalls, type ScriptRights } from './redis-call.js';
import { ScriptForwarding } from './script-forwarding.js';
import { ScriptRecord } from './script-record.js';

const TOO_OLD = 'ERR a script may use 10,000 keys, and needs all nodes of the cluster to run this version';

export const MESSAGES = listOf(
  fieldsOf<Outgoing>({ kind: enumOf(['channel', 'shard']), channel: TEXT, message: BYTES }),
);

/** Runs a script, and holds the reply and the effects of its last run. */
export abstract class ScriptExecution {
  readonly reply: ReplyBuffer;
  /** Messages published by the script, buffered until it commits. */
  readonly outbox: Outgoing[] = [];
  protected readonly record: ScriptRecord;

  constructor(
    private readonly server: Server,
    protected readonly connection: ClientConnection,
    protected readonly job: JobContext,
    protected readonly invocation: ScriptRequest,
  ) {
    this.reply = connection.replies.newBuffer();
    this.reply.resp = invocation.resp;
    this.record = new ScriptRecord(server);
  }

  protected execute(within: Keys, end: () => void, uses: ScriptRights['uses'], isForwarded: boolean): void {
    const { server, connection } = this;
    const { script, keys, args, command, isReadonly, allowsOom } = this.invocation;
    const rights = { isReadonly, writesAnyway: allowsOom, uses, record: this.record };
    const job = this.job.nested('script', within, this.outbox);
    server.scripting.runner.run({
      script,
      keys,
      args,
      command,
      within,
      isForwarded,
      reply: this.reply,
      clock: server.clock,
      limitMs: server.config.luaTimeLimit,
      begin: () => this.begin(),
      host: (budget) => new ScriptCalls(server, connection, job, rights, budget),
      end,
    });
  }

  protected begin(): void {
    if (this.outbox.length > 0) this.outbox.length = 0;
    this.record.begin();
    this.reply.clear();
  }
}

/** A script call on the origin node, to which the client is connected. */
export class ScriptOperation extends ScriptExecution implements ForwardableProgram {
  readonly wanted: readonly WantedKey[];
  /** Whether the script may be forwarded to the leader of its keys. */
  readonly isPortable: boolean;
  readonly #forwarding: ScriptForwarding;
  readonly #name: string;
  readonly #portable: PortableContext;
  readonly #expected: KeyPrediction;
  /** Whether the script is expected to run on a node that is the leader of all its keys. */
  #isAtLeader: boolean;
  /** Predicted undeclared keys that the script has not used yet. */
  #unused: Set<string> | undefined;
  #isTooOld = false;

  constructor(server: Server, connection: ClientConnection, job: JobContext, invocation: ScriptRequest) {
    super(server, connection, job, invocation);
    const { script, keys, args } = invocation;
    const { clusterSession } = connection;
    this.#portable = job.toPortable();
    const { db } = this.#portable;
    this.#forwarding = ScriptForwarding.of(server);
    this.#name = nameOf(script);
    const wanted = keys.map((key) => ({
      address: clusterSession.internedAddressOf(db, key),
      reads: true,
      isGuess: false,
    }));
    const isLocal = wanted.length === 0 || clusterSession.locksImmediately(wanted[0].address);
    const leader = isLocal || this.#forwarding.backsOff(this.#name) ? undefined : clusterSession.soleLeader(wanted);
    this.isPortable = leader?.peer !== undefined && this.#forwarding.allows(connection, job, invocation);
    this.#isAtLeader = this.isPortable || (leader !== undefined && leader.peer === undefined);
    // Undeclared keys are predicted from the declared ones. Skip that unless a missing key would force a rerun.
    const named = isLocal || this.#isAtLeader ? [] : wanted.map(({ address }) => address.key);
    this.#expected = server.scripting.keyPredictor.predict(this.#name, named, args);
    const { names } = this.#expected;
    if (names.length > 0) this.#unused = new Set(names);
    for (const name of names)
      wanted.push({ address: clusterSession.internedAddressOf(db, bytesOfText(name)), reads: true, isGuess: true });
    const { strict } = server.node;
    // Some clients, such as Redisson, declare a channel as a key. So a non-strict key declared alongside strict keys is
    // rejected only if the script uses it.
    const isStrict = strict.isOn && wanted.some(({ address, isGuess }) => !isGuess && strict.covers(address));
    this.wanted = isStrict ? wanted.filter(({ address }) => strict.covers(address)) : wanted;
  }

  /** May be called several times. Only the last run takes effect. */
  readonly run: TransactionBody = (within, end) => {
    this.#isTooOld = within.missing === undefined;
    if (this.#isTooOld) {
      end();
      return;
    }
    const uses = this.#unused && ((key: Buffer) => this.#unused?.delete(binaryText(key)));
    const ran = (): void => {
      if (within.missing?.length) this.#missed(within.missing);
      end();
    };
    this.execute(within, ran, uses, false);
  };

  #missed(missing: readonly Address[]): void {
    const { clusterSession } = this.connection;
    const { db } = this.#portable;
    if (!this.#isAtLeader) this.#expected.recordMissing(missing.filter((each) => each.db === db).map(({ key }) => key));
    else if (clusterSession.soleLeader([this.wanted[0], ...missing.map(toRead)]) === undefined) this.markUnsuitable();
  }

  encode(leader: NodeId): Buffer {
    return this.#forwarding.encode(this.invocation, this.#portable, leader);
  }

  acceptReply(bytes: Buffer): boolean {
    const read = (reader: FieldReader): true => {
      this.reply.raw(reader.bytes());
      reader.u8();
      for (const message of MESSAGES.read(reader)) this.outbox.push(message);
      this.record.read(reader);
      return true;
    };
    this.begin();
    return readFields(bytes, read) ?? false;
  }

  markUnsuitable(): void {
    this.#isAtLeader = false;
    this.#forwarding.noteUnsuited(this.#name);
  }

  /**
   * Finishes the call. Returns an error if `reply` and `outbox` must be discarded. `by` is the command that ran the
   * script.
   */
  ended(failure: Failure | undefined, by: Command | undefined): string | undefined {
    this.#expected.finish((key) => this.#unused?.has(key) !== true);
    if (failure !== undefined) return failureText(failure);
    if (this.#isTooOld) return TOO_OLD;
    if (this.#isAtLeader) this.#forwarding.noteSuited(this.#name);
    this.record.ended(by, this.reply);
    return undefined;
  }

  protected override begin(): void {
    super.begin();
    if (this.#unused !== undefined && this.#unused.size < this.#expected.names.length)
      this.#unused = new Set(this.#expected.names);
  }
}
