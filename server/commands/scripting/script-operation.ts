/** A script as an operation on several keys: which keys it is expected to need, how it runs on them, and what it has answered and published. */

import { type FieldReader, readFields } from '../../../cluster/bytes/byte-fields.js';
import { BYTES, enumOf, fieldsOf, listOf, TEXT } from '../../../cluster/bytes/codecs.js';
import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import type { PortableProgram } from '../../../cluster/executor/jobs.js';
import type { Keys, RunWithin } from '../../../cluster/executor/keys.js';
import { toRead, type WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { ScriptEngine } from '../../scripting/script-engine.js';
import { type AskedScript, nameOf } from '../../scripting/script-host.js';
import { ScriptRunner } from '../../scripting/script-runner.js';
import { type Expected, UsualKeys } from '../../scripting/usual-keys.js';
import { failureText } from '../errors.js';
import type { Server } from '../server.js';
import { ScriptCalls, type ScriptRights } from './script-calls.js';
import { ScriptForwarding } from './script-forwarding.js';
import { ScriptRecord } from './script-record.js';

const TOO_OLD = 'ERR a script may use 10,000 keys, and needs all nodes of the cluster to run this version';

/** The interpreters of this process. */
export const engine = new ScriptEngine();
export const runner = new ScriptRunner(engine);
const usualKeys = new UsualKeys();

export const MESSAGES = listOf(
  fieldsOf<Outgoing>({ kind: enumOf(['channel', 'shard']), channel: TEXT, message: BYTES }),
);

/** Runs a script, and holds the reply and the effects of its last run. */
export abstract class ScriptExecution {
  readonly reply: ReplyBuffer;
  /** What it publishes. */
  readonly outbox: Outgoing[] = [];
  protected readonly record: ScriptRecord;
  protected usesUndeclared = false;

  constructor(
    private readonly server: Server,
    protected readonly connection: ClientConnection,
    protected readonly asked: AskedScript,
  ) {
    this.reply = connection.replies.newBuffer();
    this.reply.resp = asked.resp;
    this.record = new ScriptRecord(server);
  }

  protected execute(within: Keys, end: () => void, uses: ScriptRights['uses'], isForwarded: boolean): void {
    const { server, connection } = this;
    const { script, keys, args, command, isReadonly, writesAnyway } = this.asked;
    const rights = { isReadonly, writesAnyway, outbox: this.outbox, uses, record: this.record };
    runner.run({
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
      host: (pace) => new ScriptCalls(server, connection, within, rights, pace),
      end: () => {
        this.usesUndeclared ||= within.usesUndeclared === true || within.missing?.length !== 0;
        end();
      },
    });
  }

  protected begin(): void {
    if (this.outbox.length > 0) this.outbox.length = 0;
    this.record.begin();
    this.reply.clear();
  }
}

/** A script at the node of its client. */
export class ScriptOperation extends ScriptExecution implements PortableProgram {
  readonly wanted: readonly WantedKey[];
  /** Whether it is offered to the leader of its keys. */
  readonly isPortable: boolean;
  readonly #forwarding: ScriptForwarding;
  readonly #name: string;
  readonly #selected: number;
  readonly #expected: Expected;
  /** Whether it is expected to run at the leader of all keys that it uses. */
  #isAtLeader: boolean;
  /** Of the keys that it was expected to use without naming them. */
  #unused: Set<string> | undefined;
  #isTooOld = false;

  constructor(server: Server, connection: ClientConnection, asked: AskedScript) {
    super(server, connection, asked);
    const { script, keys, args } = asked;
    const { own, db } = connection;
    this.#forwarding = ScriptForwarding.of(server);
    this.#name = nameOf(script);
    this.#selected = connection.selected;
    const wanted = keys.map((key) => ({ address: own.usualAddressOf(db, key), reads: true, isGuess: false }));
    const isLocal = wanted.length === 0 || own.locksAtOnce(wanted[0].address);
    const leader = isLocal || this.#forwarding.backsOff(this.#name) ? undefined : own.soleLeader(wanted);
    this.isPortable = leader?.peer !== undefined && this.#forwarding.allows(connection, asked);
    this.#isAtLeader = this.isPortable || (leader !== undefined && leader.peer === undefined);
    // Guesses follow from the declared keys, and only pay off where a miss costs a rerun.
    const named = isLocal || this.#isAtLeader ? [] : wanted.map(({ address }) => address.key);
    this.#expected = usualKeys.expect(this.#name, named, args);
    const { names } = this.#expected;
    if (names.length > 0) this.#unused = new Set(names);
    for (const name of names)
      wanted.push({ address: own.usualAddressOf(db, bytesOfText(name)), reads: true, isGuess: true });
    const { strict } = server.node;
    // Some name a channel as a key, as Redisson does. Beside strict keys another one is only refused when it is used.
    const isStrict = strict.isOn && wanted.some(({ address, isGuess }) => !isGuess && strict.covers(address));
    this.wanted = isStrict ? wanted.filter(({ address }) => strict.covers(address)) : wanted;
  }

  /** Whether it may use keys that it does not name. */
  get mayNeedMore(): boolean {
    return this.#expected.mayNeedMore;
  }

  /** It may run more than once. The last run counts. */
  readonly run: RunWithin = (within, end) => {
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
    const { db, own } = this.connection;
    if (!this.#isAtLeader) this.#expected.lacked(missing.filter((each) => each.db === db).map(({ key }) => key));
    else if (own.soleLeader([this.wanted[0], ...missing.map(toRead)]) === undefined) this.wasUnsuited();
  }

  encode(leader: NodeId): Buffer {
    return this.#forwarding.encode(this.asked, this.#selected, this.wanted[0].address.db, leader);
  }

  takesReply(bytes: Buffer): boolean {
    const read = (reader: FieldReader): true => {
      this.reply.raw(reader.bytes());
      this.usesUndeclared = reader.u8() !== 0;
      for (const message of MESSAGES.read(reader)) this.outbox.push(message);
      this.record.read(reader);
      return true;
    };
    this.begin();
    return readFields(bytes, read) ?? false;
  }

  wasUnsuited(): void {
    this.#isAtLeader = false;
    this.#forwarding.noteUnsuited(this.#name);
  }

  /** Returns the error that takes the place of `reply` and `outbox`, if there is one. `by`: the command that has asked for it. */
  ended(failure: Failure | undefined, by: Command | undefined): string | undefined {
    this.#expected.ended((key) => this.#unused?.has(key) !== true, this.usesUndeclared);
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
