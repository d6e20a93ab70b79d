/** HOT PATH. Spreads the commands of one client over its home connection and its links. See `README.md`. */
import type { Command, Redis } from 'ioredis';
import { Discovery } from './discovery.js';
import { AVOID_MS, ROUTES_AGE_MS_MAX, SILENT_TICKS } from './limits.js';
import { Connection, type Endpoint, Links } from './links.js';
import { abortRequests, type Loss, markPartlyAnswered, rejectUnrepeatable } from './lost-requests.js';
import { ReplyOrder } from './reply-order.js';
import { kindOf, Request } from './request.js';
import { RequestBuilder } from './request-builder.js';
import { Scheduler, type Transport } from './scheduler.js';
import { SentScripts } from './sent-scripts.js';
import { spreadWait } from './spread-wait.js';
import { Watchdog } from './watchdog.js';

const UNAVAILABLE = /^(?:NOREPLICAS|CLUSTERDOWN|INDOUBT) /;

export class Router implements Transport {
  readonly discovery: Discovery;
  readonly #client: Redis;
  readonly #links: Links;
  readonly #watchdog: Watchdog;
  readonly #builder: RequestBuilder;
  readonly #replies = new ReplyOrder(
    (request, error) => this.#onReply(request, error),
    (command, { lane }) => {
      // A search for every empty reply would take quadratic time. ioredis clears its timer before it gives up.
      if (!this.#client.options.blockingTimeout || Reflect.get(command, '_blockingTimeoutTimer')) return false;
      const { client } = (lane as Connection | undefined) ?? this.#home;
      return client.commandQueue.toArray().some((item) => item.command === command);
    },
  );
  readonly #sentScripts = new SentScripts();
  #home: Connection;
  #scheduler = new Scheduler(this);
  /** The pipeline of the last command that was taken. ioredis writes a pipeline only once it has all its commands. */
  #pipeline: object | undefined;
  /** The pipelines that have had a reply from the home. */
  readonly #answeredPipelines = new WeakSet<object>();
  /** The pipelines of the commands that were left to ioredis, which sends them again without one. */
  #formerPipelines: WeakMap<Command, object> | undefined;
  #isResumeDue = false;
  /** `WAIT` must then reach the links, even without valid routes. */
  #hasUsedLinks = false;
  /** False from the loss of the home connection until its successor is ready. */
  #isHomeUp = false;
  #mayMove = true;
  #onDrained: (() => void)[] = [];
  /** Set while `disconnect` waits for commands that a plain client would have sent already. */
  #onSent: (() => void) | undefined;

  /** `sendHome` is ioredis's own `sendCommand`. */
  constructor(
    private readonly Plain: typeof Redis,
    client: Redis,
    private readonly sendHome: (command: Command) => void,
  ) {
    const { host = 'localhost', port = 6379 } = client.options;
    this.#client = client;
    this.#home = new Connection(client, { host, port });
    this.#links = new Links(Plain, client, (connection, loss) => this.#lose(connection, loss));
    this.discovery = new Discovery(Plain, client, ({ reply }) => {
      this.#links.homeAddress = client.stream.remoteAddress ?? '';
      this.#links.prune(reply);
    });
    this.#watchdog = new Watchdog(
      Plain,
      () => this.#watched(),
      (connection) => this.#lose(connection, 'silent'),
    );
    this.#builder = new RequestBuilder(
      this.discovery,
      (command, request) => this.#replies.expect(command, request),
      (request) => this.#scheduler.submit(request),
    );
  }

  /** The address of the current or last home connection. */
  get endpoint(): Endpoint {
    return this.#home.endpoint;
  }

  /** Returns false if the caller must send the command as a plain client does. */
  take(command: Command, pipeline: object | undefined): boolean {
    if (this.#onSent !== undefined) {
      command.reject(new Error('Connection is closed.'));
      return true;
    }
    const kind = kindOf(command);
    const { options } = this.#client;
    const isInPipeline = pipeline !== undefined && command.pipelineIndex !== 0;
    const mayAsk = this.#isHomeUp && kind.role !== 'state' && this.#builder.mayInsert;
    if (mayAsk && (!isInPipeline || pipeline === this.#pipeline) && this.discovery.isDue()) this.#ask();
    const isTaken = isInPipeline ? pipeline === this.#pipeline : this.#isActive();
    if (isTaken) {
      this.#pipeline = pipeline;
      if (typeof options.commandTimeout === 'number') command.setTimeout(options.commandTimeout);
      this.#builder.add(command, kind, pipeline ?? this.#formerPipelines?.get(command));
    }
    this.#builder.observe(command, kind);
    // ioredis would repeat the command at the next home, and so stop one node after the other.
    if (kind.name === 'shutdown' || kind.name === 'debug') this.#mayMove = false;
    return isTaken;
  }

  #isActive(): boolean {
    if (this.#isHomeUp) return this.discovery.valid !== undefined || this.#hasUsedLinks || !this.#replies.isEmpty;
    return !this.#replies.isEmpty && this.#client.options.enableOfflineQueue === true;
  }

  /** The reply also shows that all commands that bypassed the router have replied. */
  #ask(): void {
    const command = this.discovery.ask();
    if (command === undefined) return;
    const request = new Request(undefined);
    request.append(command);
    request.staysHome = true;
    this.#replies.expect(command, request, true);
    this.#scheduler.submit(request);
  }

  laneFor(request: Request): Connection | undefined {
    // ioredis would queue a command for a closing home, and send it even if it drops the earlier ones.
    if (!this.#isHomeUp || !this.#client.stream.writable) return undefined;
    const { leader, staysHome } = request;
    const routes = this.discovery.valid?.reply;
    if (routes === undefined || staysHome || leader === undefined || leader.id === routes.id) return this.#home;
    const link = this.#links.to(leader, routes);
    if (link === undefined || link.silentTicks > SILENT_TICKS) return this.#home;
    const nowMs = performance.now();
    return nowMs < link.avoidedUntilMs || nowMs - this.discovery.knownSinceMs > ROUTES_AGE_MS_MAX ? this.#home : link;
  }

  mayUse({ staysHome }: Request, lane: Connection): boolean {
    if (lane === this.#home) return true;
    return !staysHome && this.discovery.valid !== undefined && lane.client.stream.writable;
  }

  send({ commands, pipeline, isRead, isBlocking }: Request, lane: Connection): void {
    const { stream } = lane.client;
    // A busy connection gets one write per tick, which also lets the node batch the commands.
    if ((pipeline !== undefined || lane.requests.length > 1) && stream.writableCorked === 0) {
      stream.cork();
      process.nextTick(() => stream.uncork());
    }
    if (lane.requests.length === 1) lane.silentTicks = 0;
    lane.isUsed = true;
    this.#hasUsedLinks ||= lane !== this.#home;
    lane.hasWritten ||= !isRead;
    if (isBlocking && commands.length === 1) this.#spreadIfWait(commands[0]);
    for (const command of commands) {
      // After a reconnection, ioredis tells by this index whether a pipeline was partly answered.
      if (pipeline !== undefined) {
        lane.pipelineIndex = lane.sentPipeline === pipeline ? lane.pipelineIndex + 1 : 0;
        command.pipelineIndex = lane.pipelineIndex;
      }
      lane.sentPipeline = pipeline;
      this.#sentScripts.prepare(command);
      if (lane === this.#home) this.sendHome(command);
      else lane.client.sendCommand(command);
    }
    this.#watchdog.start();
  }

  #spreadIfWait(command: Command): void {
    if (!kindOf(command).name.startsWith('wait')) return;
    const links = this.#links.ready().filter(({ hasWritten }) => hasWritten);
    if (links.length > 0) spreadWait(this.Plain, command, links);
  }

  #onReply(request: Request, error: Error | undefined): void {
    if (error !== undefined && this.#hasUsedLinks) this.#sentScripts.onError(error);
    const lane = request.lane as Connection | undefined;
    if (lane !== undefined) {
      lane.silentTicks = 0;
      if (error !== undefined && UNAVAILABLE.test(error.message)) lane.avoidedUntilMs = performance.now() + AVOID_MS;
    }
    if (request.pipeline !== undefined && lane === this.#home) this.#answeredPipelines.add(request.pipeline);
    if (request.unanswered > 0) return;
    this.#scheduler.finish(request);
    if (this.#scheduler.hasWaiting || !this.#isHomeUp) this.#resumeSoon();
  }

  #resumeSoon(): void {
    if (this.#isResumeDue) return;
    this.#isResumeDue = true;
    process.nextTick(() => {
      this.#isResumeDue = false;
      if (!this.#isHomeUp) return this.#releaseIfDrained();
      this.#scheduler.resume();
      if (this.#onSent !== undefined && !this.#hasUnsent()) this.#onSent();
    });
  }

  #watched(): Connection[] {
    const home = this.#home;
    const links = this.#links.ready();
    const mayLeaveHome =
      links.length > 0 &&
      this.#isHomeUp &&
      this.#mayMove &&
      !this.#builder.needsHome &&
      this.discovery.valid !== undefined &&
      typeof this.#client.options.retryStrategy === 'function';
    return [...links, ...(mayLeaveHome ? [home] : [])].filter(
      ({ requests, waits }) => waits > 0 || requests.first?.isBlocking === false,
    );
  }

  #lose(connection: Connection, loss: Loss): void {
    const { client } = connection;
    if (connection.requests.length > 0) {
      client.commandQueue.clear();
      client.stream.removeAllListeners('data');
      const recalled = this.#scheduler.recall(connection);
      rejectUnrepeatable(recalled, this.#scheduler.waiting(), loss);
      this.#resumeSoon();
    }
    if (loss === 'silent') client.stream.destroy();
    if (connection === this.#home) this.#isHomeUp = false;
    else this.discovery.hurry();
  }

  /** Call before ioredis sends its queued commands. */
  onHomeReady(): void {
    this.#isHomeUp = true;
    this.#builder.onHomeReady();
    if (this.#builder.mayInsert) this.#ask();
  }

  onHomeClosed(): void {
    const { discovery } = this;
    const { commandQueue, options } = this.#client;
    this.#isHomeUp = false;
    this.#onSent?.();
    this.#builder.flush();
    this.#builder.reset();
    discovery.invalidate();
    const unanswered = this.#home.requests.toArray();
    const dropped = markPartlyAnswered(unanswered, this.#answeredPipelines);
    const dropsAll =
      unanswered.length > 0 && (!options.autoResendUnfulfilledCommands || options.maxRetriesPerRequest === 0);
    const waiting = this.#scheduler.waiting();
    abortRequests(waiting.filter(({ pipeline }) => dropsAll || dropped.has(pipeline)));
    // A plain client would have sent its `QUIT`, and would now end instead of reconnecting.
    if (waiting.some(({ commands }) => kindOf(commands[0]).name === 'quit')) this.#client.disconnect();
    // A proxy may have closed the connection because of the request, so ioredis must not repeat it.
    for (let at = 0; at < commandQueue.length; at++) {
      if (commandQueue.peekAt(at)?.command !== discovery.request) continue;
      commandQueue.removeOne(at);
      discovery.request?.reject(new Error('closed'));
      discovery.isOffered = discovery.known !== undefined;
    }
    this.#releaseIfDrained();
  }

  onHomeReconnecting(): void {
    const { known } = this.discovery;
    if (known !== undefined && this.#mayMove) this.#links.openSpare(known.reply);
  }

  /** Calls `connect` once no link has commands in flight, with the address of a node that is up if one is known. */
  whenDrained(connect: (endpoint: Endpoint | undefined) => void): void {
    // Until then, nothing else keeps the process alive.
    const sockets = this.#links.ready().map(({ client }) => client.stream.ref());
    const start = (): void => {
      for (const socket of sockets) socket.unref();
      connect(this.#mayMove ? this.#spare() : undefined);
    };
    if (this.#replies.isEmpty) start();
    else this.#onDrained.push(start);
  }

  #spare(): Endpoint | undefined {
    const links = this.#links.ready();
    return links[Math.floor(Math.random() * links.length)]?.endpoint;
  }

  moveTo(endpoint: Endpoint): void {
    this.#home.endpoint = endpoint;
  }

  /** Calls `disconnect` once the waiting commands have been sent, or after ioredis's `disconnectTimeout`. */
  whenSent(disconnect: () => void): void {
    if (this.#onSent !== undefined) return;
    if (this.#isHomeUp) this.#builder.flush();
    if (!this.#hasUnsent()) {
      disconnect();
      return;
    }
    const timer = setTimeout(() => this.#onSent?.(), this.#client.options.disconnectTimeout);
    this.#onSent = () => {
      this.#onSent = undefined;
      clearTimeout(timer);
      disconnect();
    };
  }

  /** Commands behind a blocked one do not count, because a disconnect discards them in Redis too. */
  #hasUnsent(): boolean {
    return this.#isHomeUp && this.#scheduler.hasWaiting && this.#home.requests.first?.isBlocking !== true;
  }

  close(): void {
    this.discovery.invalidate();
    this.#links.closeAll();
    this.#watchdog.stop();
  }

  /** Leaves all commands to ioredis, whose offline queue and retry options then apply as in a plain client. */
  #releaseIfDrained(): void {
    if (this.#scheduler.inFlight > this.#home.requests.length) return;
    const waiting = this.#scheduler.waiting();
    this.#formerPipelines ??= new WeakMap();
    for (const { commands, pipeline } of [...this.#home.requests.toArray(), ...waiting])
      if (pipeline !== undefined) for (const command of commands) this.#formerPipelines.set(command, pipeline);
    this.#scheduler = new Scheduler(this);
    this.#home = new Connection(this.#client, this.#home.endpoint);
    this.#pipeline = undefined;
    // Before version 6.2, ioredis may never settle the commands that it does not send again.
    if (this.#client.options.autoResendUnfulfilledCommands) this.#replies.detach();
    else this.#replies.release();
    for (const command of waiting.flatMap(({ commands }) => commands)) {
      if (command === this.discovery.request) command.reject(new Error('closed'));
      else this.sendHome(command);
    }
    for (const start of this.#onDrained.splice(0)) start();
  }
}
