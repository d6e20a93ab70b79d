import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { compileExactGlob } from '../../cluster/bytes/glob.js';
import type { Timer } from '../../cluster/ports/timers.js';
import type { LoginDelay } from '../acl/login-delay.js';
import { hashPassword, verifyPassword } from '../acl/password.js';
import { DEFAULT_USER } from '../acl/user-store.js';
import { portFor } from '../commands/cluster/cluster-map.js';
import { CommandError, caught } from '../commands/command-error.js';
import { binary, type Reply, writeReply } from '../commands/reply.js';
import type { Server } from '../commands/server.js';
import { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import { RequestReader } from '../protocol/resp/request-reader.js';
import { runCommand, type SentinelClient } from './command.js';
import { CONNECTION_COMMANDS, LOGIN_NEEDED, pushes } from './connection-commands.js';
import { eventsBetween, type SentinelEvent, switchEvents } from './events.js';
import { OUTPUT_BYTES_MAX, REQUEST_LIMITS, SWITCH_DELAY_MS } from './limits.js';
import type { Candidate, Choice, MasterChoice } from './master-choice.js';
import { SENTINEL_COMMANDS } from './sentinel-commands.js';
import type { Instance, View } from './view.js';

const COMMANDS = { ...CONNECTION_COMMANDS, ...SENTINEL_COMMANDS };
const ALLOWED_BEFORE_LOGIN = /^(?:auth|hello|quit)$/i;
/** Replies are encoded synchronously, so all connections share one buffer. */
const out = new ReplyBuffer(new BufferPool());

/** One client of the Sentinel port. */
export class SentinelConnection implements SentinelClient {
  readonly id: number;
  readonly channels = new Set<string>();
  readonly patterns = new Set<string>();
  name = '';
  resp: 2 | 3 = 2;
  needsAuth: boolean;
  isQuitting = false;
  hasAskedForMaster = false;
  readonly #reader: RequestReader;
  readonly #host: string;
  /** The master that the client was last told about, while a `+switch-master` is delayed. */
  #formerMaster: Instance | undefined;
  #switchTimer: Timer | undefined;

  constructor(
    readonly server: Server,
    private readonly socket: Socket,
    private readonly choice: Pick<MasterChoice, 'current'>,
    private readonly loginDelay: LoginDelay,
  ) {
    this.id = server.clientIds.next();
    this.needsAuth = server.config.sentinelRequirepass !== '';
    this.#host = socket.remoteAddress ?? '';
    this.#reader = new RequestReader(REQUEST_LIMITS, {
      request: (args) => this.#receive(args.map((argument) => argument.toString('latin1'))),
      keep: (bytes) => bytes,
      protocolError: (text) => this.#reject(text),
      queryBufferFull: () => this.#reject('Protocol error: the request is too large'),
      needsAuth: () => this.needsAuth,
    });
    socket.on('data', (chunk: Buffer) => this.#reader.feed(chunk));
    socket.on('end', () => socket.destroySoon());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#reader.stop();
      this.#switchTimer?.stop();
    });
  }

  view({ master, candidates }: Choice = this.choice.current): View {
    const { config, node } = this.server;
    const instanceOf = (candidate: Candidate): Instance => ({
      ...candidate,
      // A standalone node that listens on several addresses knows only the one that the client has used.
      host: config.isAddressKnown ? candidate.host : (this.socket.localAddress ?? candidate.host),
      port: portFor(candidate, this.socket instanceof TLSSocket),
    });
    return {
      name: config.sentinelName,
      self: node.membership.self.id,
      master: instanceOf(master),
      instances: candidates.map(instanceOf),
    };
  }

  logIn(user: string, password: string): boolean {
    const required = this.server.config.sentinelRequirepass;
    const isMatch = required === '' || verifyPassword(binary(password), [hashPassword(binary(required))]);
    const isAccepted = isMatch && user === DEFAULT_USER;
    if (isAccepted) this.needsAuth = false;
    else this.loginDelay.recordFailure(this.#host);
    return isAccepted;
  }

  get isSubscribed(): boolean {
    return this.channels.size + this.patterns.size > 0;
  }

  publishFailuresSince(before: Choice): void {
    this.#publish(eventsBetween(this.view(before), this.view()).filter(([channel]) => channel === '+sdown'));
  }

  publishChangesSince(before: Choice): void {
    const [earlier, view] = [this.view(before), this.view()];
    this.#publish(eventsBetween(earlier, view));
    if (switchEvents(earlier.master, view).length === 0) return;
    this.#formerMaster ??= earlier.master;
    this.#switchTimer?.stop();
    const { node, timers } = this.server;
    // The README explains who gets the event late, and why.
    const isDelayed =
      node.peers.get(earlier.master.id)?.wasReset && !this.hasAskedForMaster && this.patterns.size === 0;
    if (isDelayed) this.#switchTimer = timers.after(SWITCH_DELAY_MS, () => this.#publishSwitch());
    else this.#publishSwitch();
  }

  #publishSwitch(): void {
    if (this.#formerMaster !== undefined) this.#publish(switchEvents(this.#formerMaster, this.view()));
    this.#formerMaster = undefined;
  }

  #publish(events: readonly SentinelEvent[]): void {
    for (const [channel, message] of events) {
      if (this.channels.has(channel)) this.#send(pushes([['message', channel, message]]));
      for (const pattern of this.patterns)
        if (compileExactGlob(pattern)(channel)) this.#send(pushes([['pmessage', binary(pattern), channel, message]]));
    }
  }

  /** Delays an unauthenticated client after failed logins from its address, as the client port does. */
  #receive(words: readonly string[]): void {
    const delayMs = this.needsAuth ? this.loginDelay.delayMsOf(this.#host) : 0;
    if (delayMs === 0) {
      this.#run(words);
      return;
    }
    this.#reader.hold();
    this.socket.pause();
    this.server.timers.after(delayMs, () => {
      this.#run(words);
      if (this.#reader.release()) this.socket.resume();
    });
  }

  #run(words: readonly string[]): void {
    const isAllowed = !this.needsAuth || ALLOWED_BEFORE_LOGIN.test(words[0]);
    this.#send(isAllowed ? caught(() => runCommand(COMMANDS, this, words)) : new CommandError(LOGIN_NEEDED));
  }

  #reject(text: string): void {
    this.isQuitting = true;
    this.#send(new CommandError(`ERR ${text}`));
  }

  #send(reply: Reply | CommandError): void {
    const { socket } = this;
    if (!socket.writable) return;
    out.resp = this.resp;
    if (reply instanceof CommandError) out.error(reply.text, 'latin1');
    else writeReply(out, reply);
    socket.write(out.takeAll());
    if (socket.writableLength > OUTPUT_BYTES_MAX) socket.destroy();
    else if (this.isQuitting) socket.destroySoon();
  }
}
