/**
 * Runs in a cluster what the source has written, each command once, in its order.
 *
 * What has come at once runs in one transaction: that takes less time than one after the other, and transactions of the source stay whole. If it
 * is not known what became of it, because a node has died, or if a command failed here, the keys are read anew from the source. Such a value is
 * ahead of the stream: what the stream still brings for it up to there is left out. So nothing has to be undone, and nothing counts twice.
 */
import type { NodeClient, NodeReply } from '../dump-files/node-client.js';
import { isPassing, patiently } from '../dump-files/patience.js';
import type { Share } from './cluster-keys.js';
import { CopyNeeded, Unfollowable } from './fault.js';
import { type SourceCommand, wordsOf } from './source-parser.js';
import type { Target } from './target.js';
import { keyId, keyOfId, type PlacedKey, type TouchedKeys } from './touched-keys.js';
import type { ReadValue, ValueReader } from './value-reader.js';
import { writeValues } from './write-values.js';

/** So many commands run together at most, unless the source ran more in one transaction. */
const TOGETHER_MAX = 1000;
const TOGETHER_BYTES_MAX = 1024 * 1024;
/** So many transactions may be under way. */
const UNDER_WAY_MAX = 4;
/** So many keys are read anew at the latest, and so many at once. */
const STALE_MAX = 10_000;
const READ_AT_ONCE = 512;
const READ_BYTES = 8 * 1024 * 1024;
const UNKNOWN_COMMAND = /^ERR unknown (?:sub)?command/;
const EXAMPLES_MAX = 20;
/** The source sends these only for a key that is there. */
const ABOUT_EXPIRY: readonly string[] = ['pexpireat', 'expireat', 'pexpire', 'expire', 'persist'];
const UNHEARD: readonly string[] = ['ping', 'replconf', 'select'];
/** These run by themselves. */
const ALONE: readonly string[] = ['flushall', 'flushdb', 'swapdb', 'function'];
const [MULTI, EXEC] = ['multi', 'exec'].map((name) => commandOf(name));

type Sent = Pick<SourceCommand, 'name' | 'bytes'>;

/** Commands that run together, without `MULTI` and `EXEC`. */
interface Step {
  readonly commands: readonly Sent[];
  readonly bytes: number;
  /** The databases in which it begins and ends. */
  readonly db: number;
  readonly dbAfter: number;
  /** The offset behind it. */
  readonly end: number;
  /** Those of the share, when it was taken. */
  readonly changes: number | undefined;
}

/** What became of a step. */
interface Answered {
  readonly step: Step;
  /** To each command. Undefined: it is not known whether they ran. */
  readonly replies: readonly NodeReply[] | undefined;
  /** Where they were queued. */
  readonly queued: readonly Promise<NodeReply>[];
}

export interface ReplayParts {
  readonly target: Target;
  readonly keys: TouchedKeys;
  readonly reader: ValueReader;
  /** Undefined: the source is in no cluster. */
  readonly share?: Share | undefined;
}

/** Where a replay begins. */
export interface ReplayStart {
  readonly offset: number;
  /** The database of the next command. */
  readonly db: number;
  /** Up to there commands may have run already. */
  readonly wasRunUntil: number;
}

export class Replay {
  /** Commands that were passed on. */
  count = 0;
  /** Keys that were read anew. */
  keysRead = 0;
  /** Names of commands that there are not here, and how often they came. */
  readonly unknown = new Map<string, number>();
  /** The first other errors. */
  readonly examples: string[] = [];
  readonly #parts: ReplayParts;
  readonly #start: ReplayStart;
  /** The databases that there are. */
  readonly #known = new Set<number>();
  /** The connection that was used last, and its database. */
  #client: NodeClient | undefined;
  #selected = -1;
  #transaction: SourceCommand[] = [];
  #db: number;
  #position: number;
  #applied: { readonly offset: number; readonly db: number };
  /** What will run together. */
  #waiting: Step[] = [];
  #waitingCommands = 0;
  #waitingBytes = 0;
  #underWay = 0;
  #wake: () => void = () => undefined;
  /** What may have failed, and all that came behind it. */
  #doubted: Answered[] = [];
  /** Keys that have to be read from the source. */
  readonly #stale = new Map<string, PlacedKey>();
  /** So many of them are read at once: fewer if the last ones were long. */
  #atOnce = READ_AT_ONCE;
  #areFunctionsStale = false;
  /** Up to which offset a key holds what the source has written, if that is ahead of the stream. */
  readonly #ahead = new Map<string, number>();
  #aheadMax = 0;
  /** Up to there commands are so old that a key may have expired here whose time they prolong. */
  #isOldUntil = 0;

  constructor(parts: ReplayParts, start: ReplayStart) {
    this.#parts = parts;
    this.#start = start;
    this.#position = start.offset;
    this.#db = start.db;
    this.#applied = start;
  }

  /** All before this offset is written. The stream goes on in this database. */
  get applied(): { readonly offset: number; readonly db: number } {
    return this.#applied;
  }

  /** Behind the last whole step that was taken: here the source is to go on if the link was lost. */
  get position(): number {
    return this.#position;
  }

  /** Takes the next command. Rejects with `CopyNeeded`, or if the source can't be reached. */
  async take(command: SourceCommand): Promise<void> {
    if (this.#transaction.length > 0 || command.name === 'multi') {
      this.#transaction.push(command);
      if (command.name !== 'exec') return;
    }
    const { share } = this.#parts;
    const all = this.#transaction.length > 0 ? this.#transaction.slice(1, -1) : [command];
    const commands = share === undefined ? all : all.filter((each) => !share.isAside(each));
    this.#transaction = [];
    const db = this.#db;
    for (const each of commands) if (each.name === 'select') this.#db = Number(wordsOf(each)[1]);
    if (!this.#known.has(this.#db)) await this.#checkDatabase(this.#db);
    if (commands.some(({ name }) => !UNHEARD.includes(name))) {
      const bytes = commands.reduce((sum, each) => sum + each.bytes.length, 0);
      await this.#takeStep({ commands, bytes, db, dbAfter: this.#db, end: command.end, changes: share?.changes() });
    }
    this.#position = command.end;
    if (this.#isIdle) this.#note(this.#position, this.#db);
  }

  /** The stream goes on behind `position`. The source has written up to `offset` meanwhile. */
  goOn(offset: number): void {
    this.#transaction = [];
    this.#isOldUntil = offset;
  }

  /** Has keys read from the source. */
  doubt(keys: Iterable<PlacedKey>): void {
    for (const key of keys) this.#stale.set(keyId(key), key);
  }

  /** A value of this source is written here. */
  holds({ key, offset }: ReadValue): void {
    this.#ahead.set(keyId(key), offset);
    this.#aheadMax = Math.max(this.#aheadMax, offset);
  }

  /** Another server has taken the place of the source. It may never have got what values hold that are ahead. */
  doubtAhead(): void {
    this.doubt([...this.#ahead].flatMap(([id, offset]) => (offset > this.#position ? keyOfId(id) : [])));
    this.#ahead.clear();
    this.#aheadMax = 0;
  }

  /** To be called when nothing more has come for now: runs what waits, and reads what has to be read. */
  async rest(): Promise<void> {
    await this.#send();
    if (this.#position >= this.#start.wasRunUntil && (this.#doubted.length > 0 || this.#isStale)) await this.settle();
  }

  /** Waits until all that was taken is written. */
  async settle(): Promise<void> {
    await this.#send();
    do {
      while (this.#underWay > 0) await this.#change();
      await this.#judge();
      if (this.#areFunctionsStale) await this.#copyFunctions();
      for (const keys = [...this.#stale.values()]; keys.length > 0; )
        await this.#readAnew(keys.splice(0, this.#atOnce));
    } while (this.#isStale);
    this.#note(this.#position, this.#db);
  }

  get #isIdle(): boolean {
    return this.#underWay === 0 && this.#waiting.length === 0;
  }

  get #isStale(): boolean {
    return this.#stale.size > 0 || this.#areFunctionsStale;
  }

  async #checkDatabase(db: number): Promise<void> {
    this.#selected = -1;
    const reply = await this.#ask('SELECT', `${db}`);
    if (reply instanceof Error) throw new Unfollowable(`database ${db}: ${reply.message} (see the option databases)`);
    this.#known.add(db);
  }

  async #takeStep(step: Step): Promise<void> {
    if (this.#doubted.length > 0 || this.#stale.size >= STALE_MAX) await this.settle();
    if (this.#aheadMax <= this.#position) this.#ahead.clear();
    const unknown = step.commands.find(({ name }) => this.unknown.has(name));
    if (unknown !== undefined) this.#countUnknown(unknown.name);
    if ((unknown !== undefined || this.#mayLeaveOut) && (await this.#leavesOut(step, unknown !== undefined))) return;
    const isAlone = step.commands.some(({ name }) => ALONE.includes(name));
    if (isAlone) await this.#send();
    this.#waiting.push(step);
    this.#waitingCommands += step.commands.length;
    this.#waitingBytes += step.bytes;
    const isMuch = this.#waitingCommands >= TOGETHER_MAX || this.#waitingBytes >= TOGETHER_BYTES_MAX;
    if (isAlone || isMuch) await this.#send();
  }

  async #send(): Promise<void> {
    const [first] = this.#waiting;
    const last = this.#waiting.at(-1);
    if (first === undefined || last === undefined) return;
    while (this.#underWay >= UNDER_WAY_MAX) await this.#change();
    const client = await this.#parts.target.client();
    const commands: Sent[] = [];
    let { db } = first;
    for (const step of this.#waiting) {
      if (step.db !== db) commands.push(commandOf('select', `${step.db}`));
      commands.push(...step.commands);
      db = step.dbAfter;
    }
    this.#pass(
      { commands, bytes: this.#waitingBytes, db: first.db, dbAfter: db, end: last.end, changes: first.changes },
      client,
    );
    this.#waiting = [];
    this.#waitingCommands = this.#waitingBytes = 0;
  }

  get #mayLeaveOut(): boolean {
    const oldUntil = Math.max(this.#start.wasRunUntil, this.#isOldUntil);
    return this.#ahead.size > 0 || this.#isStale || this.#position < oldUntil || this.#parts.share !== undefined;
  }

  /** Whether a step is not to run: its keys hold more already, or will be read. `isUnknown`: it can't run here. */
  async #leavesOut(step: Step, isUnknown: boolean): Promise<boolean> {
    const wasRun = step.end <= this.#start.wasRunUntil;
    const touched = await this.#parts.keys.of(step.commands, step.db);
    if (touched === 'all') {
      if (step.commands.some(({ name }) => name === 'swapdb')) throw new CopyNeeded('databases were swapped meanwhile');
      // What was there before it is gone, and what came behind it will be read.
      await this.settle();
      this.#ahead.clear();
      return false;
    }
    const isOld = step.end <= this.#isOldUntil && step.commands.some(({ name }) => ABOUT_EXPIRY.includes(name));
    const isRead = touched.some((key) => this.#stale.has(keyId(key)) || this.#isAhead(key, step));
    if (this.#areOwn(touched) && !wasRun && !isOld && !isRead && !isUnknown) return false;
    this.#markStale(step, touched);
    return true;
  }

  #areOwn(keys: readonly PlacedKey[]): boolean {
    const { share } = this.#parts;
    return share === undefined || keys.every(share.owns);
  }

  #markStale(step: Step, touched: readonly PlacedKey[]): void {
    if (step.commands.some(({ name }) => name === 'function')) this.#areFunctionsStale = true;
    for (const key of touched) if (!this.#isAhead(key, step)) this.#stale.set(keyId(key), key);
  }

  #isAhead(key: PlacedKey, { end }: Step): boolean {
    return (this.#ahead.get(keyId(key)) ?? 0) >= end;
  }

  #pass(step: Step, client: NodeClient): void {
    const { share } = this.#parts;
    // Other masters use the same connection.
    const isSelected = share === undefined && client === this.#client && step.db === this.#selected;
    if (!isSelected) client.ask('SELECT', `${step.db}`).catch(() => undefined);
    this.#client = client;
    // If a transaction fails, what it selects is not selected.
    this.#selected = step.commands.some(({ name }) => name === 'select') ? -1 : step.db;
    this.#underWay++;
    const isTransaction = step.commands.length > 1;
    const sent = isTransaction ? [MULTI, ...step.commands, EXEC] : step.commands;
    const all = sent.map((command) => client.pass(command.bytes));
    const answered = (reply: NodeReply): void => {
      const replies = isTransaction ? (Array.isArray(reply) ? (reply as readonly NodeReply[]) : undefined) : [reply];
      const isFine = replies?.some((each, at) => isFault(step.commands[at], each)) === false;
      const mayHaveMoved = step.changes !== share?.changes();
      if (!isFine || mayHaveMoved || this.#doubted.length > 0)
        this.#doubted.push({ step, replies, queued: isTransaction ? all : [] });
      else if (!this.#isStale) this.#note(step.end, step.dbAfter);
      this.count += step.commands.length;
      this.#underWay--;
      this.#wake();
    };
    for (const reply of all) reply.catch(() => undefined);
    // Replies come in the order of their commands.
    all.at(-1)?.then(answered, answered);
  }

  /** Finds the keys of what has failed, and of what came behind it and made use of such a key. */
  async #judge(): Promise<void> {
    for (const { step, replies, queued } of this.#doubted.splice(0)) {
      // A queue refuses what is unknown, and then nothing runs.
      const refusals = replies ?? (await Promise.all(queued.slice(1, -1).map((reply) => reply.catch(() => null))));
      let { db } = step;
      for (const [at, command] of step.commands.entries()) {
        const hasFailed = replies === undefined || isFault(command, replies[at]);
        const touched = await this.#parts.keys.of([command], db);
        if (command.name === 'select') db = Number(wordsOf(command)[1]);
        if (refusals[at] instanceof Error) this.#explain(command.name, refusals[at]);
        if (touched === 'all') {
          if (hasFailed) throw new CopyNeeded('it is not known whether databases were flushed or swapped');
        } else if (!this.#areOwn(touched)) {
          // It may have run on a value that was read meanwhile.
          this.doubt(touched);
        } else if (hasFailed || touched.some((key) => this.#stale.has(keyId(key)))) {
          this.#markStale({ ...step, commands: [command] }, touched);
        }
      }
    }
  }

  #explain(name: string, reason: Error): void {
    if (UNKNOWN_COMMAND.test(reason.message)) this.#countUnknown(name);
    else if (!isPassing(reason)) this.#example(name, reason.message);
  }

  #countUnknown(name: string): void {
    this.unknown.set(name, (this.unknown.get(name) ?? 0) + 1);
  }

  #example(name: string, reason: string): void {
    if (this.examples.length < EXAMPLES_MAX) this.examples.push(`${name}: ${reason}`);
  }

  async #readAnew(some: readonly PlacedKey[]): Promise<void> {
    const { share, reader } = this.#parts;
    if (share !== undefined) {
      await share.renew(some, (values) => this.#write(values));
      return;
    }
    const values = await Promise.all(some.map((key) => reader.read(key)));
    if (await this.#write(values)) for (const value of values) this.holds(value);
  }

  /** False: the node has died, and they stay stale. */
  async #write(values: readonly ReadValue[]): Promise<boolean> {
    const bytes = values.reduce((sum, { payload }) => sum + (payload?.length ?? 0), 0);
    this.#atOnce = Math.ceil(Math.min(READ_AT_ONCE, (READ_BYTES * values.length) / Math.max(1, bytes)));
    this.#selected = -1;
    if (!(await writeValues(this.#parts.target, values))) return false;
    this.keysRead += values.length;
    for (const { key } of values) this.#stale.delete(keyId(key));
    return true;
  }

  async #copyFunctions(): Promise<void> {
    const payload = await this.#parts.reader.ask('FUNCTION', 'DUMP');
    const reply = Buffer.isBuffer(payload) ? await this.#ask('FUNCTION', 'RESTORE', payload, 'FLUSH') : payload;
    if (reply instanceof Error) this.#example('function', reply.message);
    this.#areFunctionsStale = false;
  }

  async #ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    const client = await this.#parts.target.client();
    return patiently(() => client.ask(...words));
  }

  #note(offset: number, db: number): void {
    if (this.#doubted.length === 0 && !this.#isStale && offset >= this.#start.wasRunUntil)
      this.#applied = { offset, db };
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

function isFault({ name }: Sent, reply: NodeReply): boolean {
  return reply instanceof Error || (reply === 0 && ABOUT_EXPIRY.includes(name));
}

function commandOf(...words: readonly string[]): Sent {
  const text = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
  return { name: words[0], bytes: Buffer.from(`*${words.length}\r\n${text}`) };
}
