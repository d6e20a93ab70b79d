/** HOT PATH: each request passes here. */
import type { Duplex } from 'node:stream';
import { ownCopy } from '../../protocol/resp/request-bytes.js';
import { RequestReader } from '../../protocol/resp/request-reader.js';
import type { TurnGuest } from '../admission/turn-share.js';
import type { ClientState } from './client-state.js';
import { FULL_READ_BYTES, LISTENING_BYTES_MAX, TURN_BYTES_READ } from './limits.js';
import type { LineContext } from './line-context.js';
import type { ReplyLine, ReplySlot } from './reply-line.js';

/** The names of commands that run scripts. */
const SCRIPTS = /^(eval|evalsha|fcall)(_ro)?$/i;

/** Whom a line of requests belongs to. */
interface RequestingClient extends ClientState {
  /** Bytes and requests that it has sent. */
  bytesIn: number;
  commandCount: number;
  /** Requests that were not answered yet. */
  readonly outstanding: number;
  lastInteractionUs: number;
  readonly replies: ReplyLine;
  /** Whether it takes no more requests, and whether nobody receives its replies any more. */
  readonly isClosed: boolean;
  readonly hasGone: boolean;
  /** Has a request answered. */
  dispatch(args: Buffer[]): void;
  /** Answers bytes that are no request with an error, and takes no more from this client. */
  refuse(text: string): void;
  /** Checks what is possible now that bytes were sent or requests answered. */
  settle(): void;
  close(reason: string): void;
  closeAfterReplies(): void;
}

/**
 * The requests of one client, in their order. Decides which go to the handler now, and which wait: for an earlier
 * request, for room for replies, or for their share of a turn. Complete requests wait as such, the rest as bytes, here
 * or in the socket.
 */
export class RequestLine implements TurnGuest {
  readonly #connection: RequestingClient;
  readonly #socket: Duplex;
  readonly #context: LineContext;
  readonly #reader: RequestReader;
  /** Whether no request is passed on until `resume`. */
  #isSuspended = false;
  /** Complete requests that wait. There are few, because nothing further is read meanwhile. */
  #waiting: Buffer[][] = [];
  /** The protocol error behind them. No request can follow it. */
  #fault: string | undefined;
  #isHandingOn = false;
  /** The command that runs alone, from its request on. Later requests wait. */
  #alone: { readonly slot: ReplySlot; readonly begin: () => void; hasBegun: boolean } | undefined;
  /** Scripts under way that may use any key. They run in their order, and no other command beside them. */
  readonly #scripts = new Set<ReplySlot>();
  /** Whether a command waits for their end. */
  #awaitsScripts = false;
  /** Whether the line is suspended, but still reads. */
  #isListening = false;
  /** Whether requests wait until fewer answers are expected. */
  #awaitsAnswers = false;
  #inputEnded = false;
  /** Bytes that arrived in consecutive full reads. */
  #bytesAtOnce = 0;

  constructor(connection: RequestingClient, socket: Duplex, context: LineContext) {
    this.#connection = connection;
    this.#socket = socket;
    this.#context = context;
    this.#reader = new RequestReader(context.limits, {
      request: (args) => this.#take(args),
      // Small pieces may wait for a long time here. A copy of their own does not keep the memory of other clients'
      // bytes alive.
      keep: (bytes) => (this.#isListening ? ownCopy(bytes) : context.requestMemory.keep(bytes)),
      protocolError: (text) => this.#refuse(`ERR ${text}`),
      queryBufferFull: () => {
        context.totals.queryBufferCloses++;
        connection.close('its request outgrew client-query-buffer-limit');
      },
      isStranger: () => connection.login.isStranger,
      keys: {
        expect: (bytes, start, end) => connection.session.ahead.expect(connection.db, bytes, start, end),
        fetch: () => connection.session.ahead.fetch(),
      },
    });
  }

  /** Bytes that were read, but are not complete requests yet. */
  get bytes(): number {
    return this.#reader.bufferedBytes;
  }

  /** Whether requests are left in the socket. */
  get isHeld(): boolean {
    return this.#reader.holding;
  }

  /** Whether a command runs alone, or waits for that. The commands of a transaction do. */
  get isAlone(): boolean {
    return this.#alone !== undefined || this.#connection.executing > 0;
  }

  /** Keeps back all further requests until `resume`. For a command whose result changes their meaning. */
  suspend(): void {
    this.#isSuspended = true;
    this.hold();
  }

  /**
   * As `suspend`, for a longer time. The connection is still read while there is room, because only a read shows that
   * the client has gone. A client that shuts down its sending side counts as gone, as in Redis.
   */
  suspendListening(): void {
    this.#isSuspended = true;
    this.#reader.hold();
    this.#isListening = true;
  }

  /**
   * The command for which the line is suspended begins to wait, perhaps for ever. So the connection is read from now on, as with
   * `suspendListening`.
   */
  listen(): void {
    this.#isListening = true;
    if (this.#inputEnded) this.ended();
    else this.hearEnd();
  }

  /** Continues with the requests that were kept back, until one of them has the line suspended again. */
  resume(): void {
    const connection = this.#connection;
    this.#isListening = false;
    if (this.#alone !== undefined) return;
    this.#awaitsScripts = false;
    this.#isSuspended = false;
    if (this.#isHandingOn) return;
    this.#isHandingOn = true;
    while (!this.#isSuspended && !connection.isClosed) {
      const args = this.#waiting.shift();
      if (args === undefined) break;
      this.#run(args);
    }
    this.#isHandingOn = false;
    if (!this.#isSuspended && this.#fault !== undefined && !connection.isClosed) connection.refuse(this.#fault);
    if (!connection.hasGone) connection.settle();
  }

  /**
   * Runs the command for which the line was suspended, and then the requests behind it, unless the command has to wait
   * again.
   */
  resumeWith(command: () => void): void {
    this.#isListening = false;
    if (this.#alone === undefined) this.#isSuspended = false;
    command();
    if (!this.#isSuspended) this.resume();
  }

  /**
   * Calls `begin` once all earlier commands are answered. Later requests wait until `slot`, that of the calling
   * command, is completed. For commands about all keys; commands for one key keep their order without this.
   */
  runAlone(slot: ReplySlot, begin: () => void): void {
    if (this.isAlone) {
      begin();
      return;
    }
    this.#alone = { slot, begin, hasBegun: false };
    this.suspend();
    this.#beginAlone();
  }

  /** Whether a script is under way that may use any key. */
  get hasScripts(): boolean {
    return this.#scripts.size > 0;
  }

  /** As `runAlone`, for a script that may use any key. Others like it may follow at once. */
  runAsScript(slot: ReplySlot, begin: () => void): void {
    if (this.isAlone || this.#connection.outstanding > this.#scripts.size + 1) {
      this.runAlone(slot, begin);
      return;
    }
    this.#scripts.add(slot);
    begin();
  }

  /**
   * The reply of `slot` is complete, so requests that waited for that go on. This and everything below is only for the
   * connection and its line of replies.
   */
  answered(slot: ReplySlot): void {
    if (this.#scripts.size > 0) this.#scripts.delete(slot);
    // `slot` may belong to another request once anything was resumed.
    if (this.#alone?.slot === slot) {
      this.#alone = undefined;
      this.resume();
    } else if (this.#alone !== undefined) {
      this.#beginAlone();
    } else if (this.#awaitsScripts && !this.hasScripts) {
      this.resume();
    }
    if (!this.#awaitsAnswers || this.#connection.replies.awaitsMuch(0.5)) return;
    this.#awaitsAnswers = false;
    this.#context.share.defer(this);
  }

  /** The client has sent these bytes. They may be overwritten after this call. */
  received(chunk: Buffer): void {
    const connection = this.#connection;
    const { clock, share, totals } = this.#context;
    connection.bytesIn += chunk.length;
    totals.bytesIn += chunk.length;
    totals.reads++;
    if (connection.isClosed) return;
    const nowUs = clock.monotonicUs();
    connection.lastInteractionUs = nowUs;
    if (connection.replica !== undefined) {
      connection.replica.receive(chunk);
      return;
    }
    if (!share.begin(nowUs) && !this.#reader.holding) this.#waitForTurn();
    this.#reader.feed(chunk);
    share.end();
    // A client that sends without end is read bit by bit in each turn, because looking through the bytes takes time
    // too.
    this.#bytesAtOnce = chunk.length < FULL_READ_BYTES ? 0 : this.#bytesAtOnce + chunk.length;
    if (this.#bytesAtOnce >= TURN_BYTES_READ && !this.#reader.holding) this.#waitForTurn();
    if (this.#reader.holding && this.#reader.bufferedBytes > LISTENING_BYTES_MAX) this.#socket.pause();
  }

  /** The client sends no more. */
  ended(): void {
    this.#inputEnded = true;
    const { isClosed, block } = this.#connection;
    if (this.#isListening) this.#connection.close('it closed the connection');
    else if (!isClosed && (!this.#reader.holding || block !== undefined)) this.#connection.closeAfterReplies();
  }

  /**
   * Leaves new bytes in the socket until `readOn`. If a command waits for something else, perhaps for ever, this
   * happens only once there is no more room: see `hearEnd`.
   */
  hold(): void {
    this.#reader.hold();
    if (this.#connection.block === undefined) this.#socket.pause();
  }

  /**
   * Reads on although requests are held, because only a read shows that the client has gone. For a command that begins
   * to wait for something else.
   */
  hearEnd(): void {
    if (this.#reader.holding && this.#reader.bufferedBytes <= LISTENING_BYTES_MAX) this.#socket.resume();
  }

  /** Reads on if that was held, and nothing else prevents it. */
  readOn(): void {
    if (!this.#reader.holding || !this.#mayReadOn()) return;
    const connection = this.#connection;
    const { clock, share } = this.#context;
    connection.lastInteractionUs = clock.monotonicUs();
    const isFirst = !share.isServing;
    if (isFirst) share.begin(connection.lastInteractionUs);
    const isThrough = this.#reader.release();
    if (isFirst) share.end();
    if (!isThrough || connection.isClosed) return;
    if (this.#inputEnded) connection.closeAfterReplies();
    else this.#socket.resume();
  }

  /** Takes no more requests. */
  stop(): void {
    this.#reader.stop();
  }

  /** The client has gone. */
  leave(): void {
    this.#reader.stop();
    this.#awaitsAnswers = false;
  }

  /** Only to be called by the share of the turn. */
  goOnInTurn(): void {
    if (!this.#connection.hasGone) this.resume();
  }

  /** Begins the command that runs alone, once all earlier ones are answered. */
  #beginAlone(): void {
    const alone = this.#alone;
    if (alone === undefined || alone.hasBegun || !this.#connection.replies.isFirst(alone.slot)) return;
    alone.hasBegun = true;
    alone.begin();
  }

  #mayReadOn(): boolean {
    const { isClosed, replies } = this.#connection;
    return !isClosed && !this.#keepsBack && !this.#socket.destroyed && !replies.isOverfull(0.5);
  }

  /** Whether new requests wait behind others. */
  get #keepsBack(): boolean {
    return this.#isSuspended || this.#waiting.length > 0;
  }

  #take(args: Buffer[]): void {
    this.#connection.commandCount++;
    if (this.#keepsBack) this.#waiting.push(args);
    else this.#run(args);
  }

  #run(args: Buffer[]): void {
    const connection = this.#connection;
    if (this.#scripts.size > 0 && !SCRIPTS.test(args[0]?.toString('latin1') ?? '')) {
      this.#waiting.unshift(args);
      this.#awaitsScripts = true;
      this.suspend();
      return;
    }
    connection.dispatch(args);
    if (connection.replies.isOverfull(1)) this.hold();
    if (this.#isSuspended || connection.isClosed) return;
    if (connection.replies.awaitsMuch(1)) {
      this.#keepBack();
      this.#awaitsAnswers = true;
    } else if (this.#context.share.isSpent) {
      this.#waitForTurn();
    }
  }

  /** Leaves the rest of the client's requests for a later turn. */
  #waitForTurn(): void {
    this.#bytesAtOnce = 0;
    this.#keepBack();
    this.#context.share.defer(this);
  }

  /** Keeps back the client's requests until its turn is called. */
  #keepBack(): void {
    this.#isSuspended = true;
    this.#reader.hold();
  }

  /** Answers bytes that are no request with an error, in their order. */
  #refuse(text: string): void {
    if (this.#keepsBack) this.#fault = text;
    else this.#connection.refuse(text);
  }
}
