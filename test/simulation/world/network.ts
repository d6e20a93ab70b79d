/**
 * The simulated network. Links are ordered byte streams that fail like TCP. Bytes can be delayed, fragmented at any
 * point, or stalled in one or both directions. Connections can be refused, time out, or be reset with the bytes in
 * flight lost. Bytes within a stream are never reordered or skipped.
 */
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../../../cluster/ports/transport.js';
import { ChunkPool } from './chunk-pool.js';
import type { Prng } from './prng.js';
import type { Process, Scheduler } from './scheduler.js';
import { Stream } from './stream.js';
import type { Trace } from './trace.js';

/** Latency and failure rates of the network in one run. */
export interface NetworkProfile {
  /** Base one-way delay. */
  readonly delayUs: number;
  /** Maximum random extra delay per chunk. */
  readonly jitterUs: number;
  /** Delays are rounded up to a multiple of this, so that some chunks arrive simultaneously. */
  readonly grainUs: number;
  /** Probability that a chunk takes ten times as long. */
  readonly slowChance: number;
  /** Probability that a dial is spuriously refused. */
  readonly refuseChance: number;
  /** Probability that a chunk is fragmented on arrival. */
  readonly fragmentChance: number;
}

/** Extra one-way delay to and from a slow machine. */
const SLOW_US = 80_000;
const DIAL_TIMEOUT_US = 5_000_000;
/** Timeout of a connection to a machine that has lost power. */
const VANISHED_TIMEOUT_US = 20_000_000;

interface Listening {
  readonly process: Process;
  readonly accept: (link: Link) => LinkEvents;
}

export class Network {
  readonly scheduler: Scheduler;
  #profile: NetworkProfile;
  readonly trace: Trace;
  readonly random: Prng;
  readonly buffers = new ChunkPool();
  readonly #listening = new Map<string, Listening>();
  readonly #stalledUntilUs = new Map<string, number>();
  readonly #slowUntilUs = new Map<string, number>();
  readonly #lagsUs = new Map<string, number>();
  readonly #distancesUs = new Map<string, number>();
  readonly #connections = new Set<Connection>();

  constructor(scheduler: Scheduler, random: Prng, profile: NetworkProfile, trace: Trace) {
    this.scheduler = scheduler;
    this.random = random;
    this.#profile = profile;
    this.trace = trace;
  }

  /** The transport of one process on `host`. */
  transportOf(host: string, process: Process): Transport {
    return {
      dial: (address, events) => this.#dial(host, process, address, events),
      listen: (address, accept) => this.#listen(host, process, address, accept),
    };
  }

  /** Holds all bytes (and dials) from `from` to `to` back for `durationUs`. */
  stall(from: string, to: string, durationUs: number): void {
    this.#stalledUntilUs.set(`${from}>${to}`, this.scheduler.nowUs + durationUs);
  }

  /**
   * Like `stall`, but existing connections between the two hosts also lose all bytes, both in flight and sent later.
   */
  drop(from: string, to: string, durationUs: number): void {
    this.stall(from, to, durationUs);
    for (const connection of this.#connections) {
      if (connection.isBetween(from, to)) connection.lose(Math.max(durationUs, VANISHED_TIMEOUT_US));
    }
  }

  /** Delays all traffic to and from `host` for `durationUs`. */
  slow(host: string, durationUs: number): void {
    this.#slowUntilUs.set(host, this.scheduler.nowUs + durationUs);
  }

  /** Delays each chunk from `from` to `to` by `lagUs`, so that they stay apart, unlike after a stall. */
  setLag(from: string, to: string, lagUs: number): void {
    this.#lagsUs.set(`${from}>${to}`, lagUs);
  }

  /** Adds a permanent one-way delay between all hosts of two sites. */
  setDistance(site: string, other: string, delayUs: number): void {
    this.#distancesUs.set(`${site}>${other}`, delayUs).set(`${other}>${site}`, delayUs);
  }

  isSlow(host: string): boolean {
    return this.#slowUntilUs.size > 0 && (this.#slowUntilUs.get(host) ?? 0) > this.scheduler.nowUs;
  }

  get profile(): NetworkProfile {
    return this.#profile;
  }

  /** Ends all stalls, and from now on nothing is slow or refused. */
  heal(): void {
    this.#stalledUntilUs.clear();
    this.#slowUntilUs.clear();
    this.#profile = { ...this.#profile, jitterUs: 0, slowChance: 0, refuseChance: 0 };
  }

  /** Resets all connections between two hosts. Bytes in flight are lost. */
  reset(a: string, b: string): void {
    for (const connection of [...this.#connections]) if (connection.isBetween(a, b)) connection.reset('reset');
  }

  /** Like `reset`, but only `host` notices it, as behind a firewall that rejects its packets. */
  resetAt(host: string, other: string): void {
    for (const connection of [...this.#connections]) if (connection.isBetween(host, other)) connection.resetAt(host);
  }

  /** Closes all connections of a killed process, as its operating system would. */
  processDied(process: Process): void {
    for (const connection of [...this.#connections]) connection.processDied(process);
    this.#stopListening(process);
  }

  /**
   * Silences the connections of a machine that lost power. Peers notice only when it restarts or the connections time
   * out.
   */
  powerLost(process: Process): void {
    for (const connection of [...this.#connections]) connection.vanish(process, VANISHED_TIMEOUT_US);
    this.#stopListening(process);
  }

  /** Resets the connections that a machine had before it lost power. */
  poweredOn(host: string): void {
    for (const connection of [...this.#connections]) if (connection.vanishedAt === host) connection.reset('reset');
  }

  /** Returns the remaining stall time of traffic from `from` to `to`. */
  stalledForUs(from: string, to: string): number {
    if (this.#stalledUntilUs.size === 0) return 0;
    return Math.max(0, (this.#stalledUntilUs.get(`${from}>${to}`) ?? 0) - this.scheduler.nowUs);
  }

  /** Returns a random delay for the next chunk. */
  drawDelayUs(from: string, to: string): number {
    const { delayUs, jitterUs, grainUs, slowChance } = this.profile;
    const slowUs = this.isSlow(from) || this.isSlow(to) ? SLOW_US : 0;
    const delay = delayUs + slowUs + this.random.below(jitterUs + 1);
    const distanceUs = this.#distancesUs.size && (this.#distancesUs.get(`${siteOf(from)}>${siteOf(to)}`) ?? 0);
    const lagUs = this.#lagsUs.size && (this.#lagsUs.get(`${from}>${to}`) ?? 0);
    return distanceUs + lagUs + Math.ceil((this.random.chance(slowChance) ? delay * 10 : delay) / grainUs) * grainUs;
  }

  forget(connection: Connection): void {
    this.#connections.delete(connection);
  }

  #dial(host: string, process: Process, address: PeerAddress, events: LinkEvents): Link {
    const connection = new Connection(this, { host, process }, address.host);
    this.#connections.add(connection);
    const link = connection.linkOf('dialler', `${address.host}:${address.port}`, events);
    this.#tryConnect(connection, address, this.scheduler.nowUs + DIAL_TIMEOUT_US);
    return link;
  }

  #tryConnect(connection: Connection, address: PeerAddress, giveUpUs: number): void {
    const { host } = connection.dialler;
    const waitUs = Math.min(
      this.drawDelayUs(host, address.host) + this.stalledForUs(host, address.host),
      DIAL_TIMEOUT_US,
    );
    this.scheduler.after(waitUs, undefined, () => {
      if (connection.ended) return;
      if (this.stalledForUs(host, address.host) > 0) {
        if (this.scheduler.nowUs >= giveUpUs) connection.reset('timed out');
        else this.#tryConnect(connection, address, giveUpUs);
        return;
      }
      const listening = this.#listening.get(`${address.host}:${address.port}`);
      if (listening === undefined || !listening.process.alive || this.random.chance(this.profile.refuseChance)) {
        connection.reset('refused');
        return;
      }
      connection.accept(listening.process, `${host}:0`, (link) => {
        // The process may have stalled and stopped listening in the meantime.
        return this.#listening.get(`${address.host}:${address.port}`) === listening
          ? listening.accept(link)
          : undefined;
      });
    });
  }

  #listen(host: string, process: Process, address: PeerAddress, accept: (link: Link) => LinkEvents): Promise<Listener> {
    const name = `${host}:${address.port}`;
    if (this.#listening.has(name)) return Promise.reject(new Error(`${name} is taken`));
    this.#listening.set(name, { process, accept });
    return Promise.resolve({ port: address.port, close: () => this.#listening.delete(name) });
  }

  #stopListening(process: Process): void {
    for (const [name, listening] of this.#listening) if (listening.process === process) this.#listening.delete(name);
  }
}

/** The host `n1.fra` belongs to the site `fra`. */
function siteOf(host: string): string {
  return host.slice(host.indexOf('.') + 1);
}

interface End {
  readonly host: string;
  readonly process: Process;
}

/** A connection between two processes, with one stream per direction. */
export class Connection {
  readonly dialler: End;
  #accepter: End | undefined;
  readonly #accepterHost: string;
  readonly #network: Network;
  readonly #toAccepter: Stream;
  readonly #toDialler: Stream;
  vanishedAt: string | undefined;
  ended = false;

  constructor(network: Network, dialler: End, accepterHost: string) {
    this.#network = network;
    this.dialler = dialler;
    this.#accepterHost = accepterHost;
    this.#toAccepter = new Stream(network, dialler.host, accepterHost);
    this.#toDialler = new Stream(network, accepterHost, dialler.host);
  }

  isBetween(a: string, b: string): boolean {
    const [x, y] = [this.dialler.host, this.#accepterHost];
    return (x === a && y === b) || (x === b && y === a);
  }

  linkOf(side: 'dialler' | 'accepter', remoteAddress: string, events: LinkEvents): Link {
    const [outgoing, incoming] =
      side === 'dialler' ? [this.#toAccepter, this.#toDialler] : [this.#toDialler, this.#toAccepter];
    const process = side === 'dialler' ? this.dialler.process : this.#accepter?.process;
    if (process === undefined) throw new Error('the link has not been accepted');
    incoming.receiveWith(process, events, () => this.#maybeForget());
    return {
      remoteAddress,
      write: (bytes) => outgoing.write(bytes),
      queuedBytes: () => outgoing.queuedBytes(),
      pause: () => incoming.pause(),
      resume: () => incoming.resume(),
      close: (reason) => {
        if (!incoming.closeLocally(reason)) return;
        outgoing.finish('ended by the other side');
        this.ended = true;
      },
    };
  }

  accept(process: Process, remoteAddress: string, accept: (link: Link) => LinkEvents | undefined): void {
    this.#accepter = { host: this.#accepterHost, process };
    this.#network.scheduler.after(0, process, () => {
      if (this.ended) return;
      // `accept` needs the link before it can return the handlers. This is safe because nothing is delivered until a
      // later event.
      const late: { events?: LinkEvents } = {};
      const link = this.linkOf('accepter', remoteAddress, {
        opened: () => late.events?.opened(),
        received: (chunk) => late.events?.received(chunk),
        closed: (reason) => late.events?.closed(reason),
      });
      late.events = accept(link);
      if (late.events === undefined) {
        this.reset('refused');
        return;
      }
      this.#toAccepter.open();
      this.#toDialler.openLater();
    });
  }

  /** Closes both ends. Bytes in flight are lost. */
  reset(reason: string): void {
    if (this.ended && this.#toAccepter.closed && this.#toDialler.closed) return;
    this.ended = true;
    this.#toAccepter.cut(reason);
    this.#toDialler.cut(reason);
  }

  resetAt(host: string): void {
    (this.dialler.host === host ? this.#toDialler : this.#toAccepter).cut('reset');
    this.lose(VANISHED_TIMEOUT_US);
  }

  processDied(process: Process): void {
    if (this.dialler.process === process) this.#endLost(this.#toDialler, this.#toAccepter);
    if (this.#accepter?.process === process) this.#endLost(this.#toAccepter, this.#toDialler);
  }

  vanish(process: Process, giveUpUs: number): void {
    const end = this.dialler.process === process ? this.dialler : this.#accepter;
    if (end?.process !== process) return;
    this.vanishedAt = end.host;
    this.lose(giveUpUs);
  }

  /** Silently drops all further bytes. Both ends time out after `giveUpUs`. */
  lose(giveUpUs: number): void {
    this.#toAccepter.lose();
    this.#toDialler.lose();
    this.#network.scheduler.after(giveUpUs, undefined, () => this.reset('timed out'));
  }

  #endLost(incoming: Stream, outgoing: Stream): void {
    this.ended = true;
    incoming.abandon();
    outgoing.finish('reset');
  }

  #maybeForget(): void {
    if (this.#toAccepter.closed && this.#toDialler.closed) this.#network.forget(this);
  }
}
