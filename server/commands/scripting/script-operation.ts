/** A script as an operation on several keys: which keys it is expected to need, how it runs on them, and what it has answered and published. */

import type { RunWithin } from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import { binaryText, bytesOfText } from '../../../cluster/short-bytes.js';
import type { Command } from '../../catalogue/command-table.js';
import type { ClientConnection } from '../../net/connection.js';
import type { Outgoing } from '../../net/transaction.js';
import type { ReplyBuffer, RespVersion } from '../../resp/reply-buffer.js';
import { ScriptCalls } from '../../scripting/script-calls.js';
import { ScriptEngine } from '../../scripting/script-engine.js';
import { nameOf, type Script } from '../../scripting/script-host.js';
import { ScriptRecord } from '../../scripting/script-record.js';
import { ScriptRunner } from '../../scripting/script-runner.js';
import { type Expected, UsualKeys } from '../../scripting/usual-keys.js';
import type { Server } from '../../server.js';
import { failureText } from '../errors.js';

const TOO_OLD = 'ERR a script may use 10,000 keys, and needs all nodes of the cluster to run this version';

/** The interpreters of this process. */
export const engine = new ScriptEngine();
export const runner = new ScriptRunner(engine);
const usualKeys = new UsualKeys();

/** A script as a client asks for it. */
export interface AskedScript {
  readonly script: Script;
  readonly keys: readonly Buffer[];
  readonly args: readonly Buffer[];
  /** The whole request. */
  readonly command: readonly Buffer[];
  readonly resp: RespVersion;
  readonly isReadonly: boolean;
  /** Also when the node is out of memory. */
  readonly writesAnyway: boolean;
}

export class ScriptOperation {
  readonly wanted: readonly WantedKey[];
  readonly reply: ReplyBuffer;
  /** What it publishes. */
  readonly outbox: Outgoing[] = [];
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #asked: AskedScript;
  readonly #expected: Expected;
  readonly #record: ScriptRecord;
  /** Of the keys that it was expected to use without naming them. */
  #unused: Set<string> | undefined;
  #isTooOld = false;

  constructor(server: Server, connection: ClientConnection, asked: AskedScript) {
    this.#server = server;
    this.#connection = connection;
    this.#asked = asked;
    const { script, keys, args } = asked;
    const { own, db } = connection;
    const wanted = keys.map((key) => ({ address: own.usualAddressOf(db, key), reads: true, isGuess: false }));
    // Guesses follow from the declared keys, and only pay off where a miss costs a rerun.
    const named =
      wanted.length === 0 || own.locksAtOnce(wanted[0].address) ? [] : wanted.map(({ address }) => address.key);
    this.#expected = usualKeys.expect(nameOf(script), named, args);
    const { names } = this.#expected;
    if (names.length > 0) this.#unused = new Set(names);
    for (const name of names)
      wanted.push({ address: own.usualAddressOf(db, bytesOfText(name)), reads: true, isGuess: true });
    const { strict } = server.node;
    // Some name a channel as a key, as Redisson does. Beside strict keys another one is only refused when it is used.
    const isStrict = strict.isOn && wanted.some(({ address, isGuess }) => !isGuess && strict.covers(address));
    this.wanted = isStrict ? wanted.filter(({ address }) => strict.covers(address)) : wanted;
    this.reply = connection.replies.newBuffer();
    this.reply.resp = asked.resp;
    this.#record = new ScriptRecord(server);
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
    const [server, connection] = [this.#server, this.#connection];
    const { script, keys, args, command, isReadonly, writesAnyway } = this.#asked;
    const uses = this.#unused && ((key: Buffer) => this.#unused?.delete(binaryText(key)));
    const rights = { isReadonly, writesAnyway, outbox: this.outbox, uses, record: this.#record };
    runner.run({
      script,
      keys,
      args,
      command,
      within,
      reply: this.reply,
      clock: server.clock,
      limitMs: server.config.luaTimeLimit,
      begin: () => this.#begin(),
      host: (pace) => new ScriptCalls(server, connection, within, rights, pace),
      end: () => {
        const missing = within.missing?.filter(({ db }) => db === connection.db) ?? [];
        if (missing.length > 0) this.#expected.lacked(missing.map(({ key }) => key));
        end();
      },
    });
  };

  /** Returns the error that takes the place of `reply` and `outbox`, if there is one. `by`: the command that has asked for it. */
  ended(failure: Failure | undefined, by: Command | undefined): string | undefined {
    this.#expected.ended((key) => this.#unused?.has(key) !== true);
    if (failure !== undefined) return failureText(failure);
    if (this.#isTooOld) return TOO_OLD;
    this.#record.ended(by, this.reply);
    return undefined;
  }

  #begin(): void {
    if (this.outbox.length > 0) this.outbox.length = 0;
    this.#record.begin();
    if (this.#unused !== undefined && this.#unused.size < this.#expected.names.length)
      this.#unused = new Set(this.#expected.names);
    this.reply.clear();
  }
}
