/** One run of the load generator. */

import { Arrivals, nowUs, poissonGaps } from '../../harness/load/arrivals.js';
import { Connections } from '../../harness/load/connections.js';
import { emptyHistogram, encode, PerSecondLatencies, record } from '../../harness/load/latencies.js';
import { startMetronome } from '../../harness/load/metronome.js';
import type { RequestPipe } from '../../harness/load/request-pipe.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';
import { Requests } from './requests.js';
import type { Tally, Traffic } from './traffic.js';

/** Timeout for the requests still in flight at the end of a run. */
const DRAIN_MS = 5000;
const FILL_MS = 600_000;
/** In-flight SETs per connection during the initial fill. */
const FILL_DEPTH = 4;

export class Generation {
  readonly #traffic: Traffic;
  readonly #requests: Requests;
  readonly #connections: Connections;
  readonly #latencies = new PerSecondLatencies();
  readonly #lateness = emptyHistogram();
  /** Requests that are due from this time on are measured. */
  #fromUs = Number.POSITIVE_INFINITY;
  #untilUs = Number.POSITIVE_INFINITY;
  #refused = 0;
  #lost = 0;
  /** In open-loop mode, sends all requests that are due. */
  #sendDue: () => void = () => undefined;
  #willSend = false;
  /** Called at the end of each request, with the value that was passed when it was sent. */
  #ended: (pipe: RequestPipe, sentWith: number, isError: boolean) => void = () => undefined;

  /** Called for each new connection. */
  #opened: (pipe: RequestPipe) => void = () => undefined;

  constructor(traffic: Traffic) {
    this.#traffic = traffic;
    this.#requests = new Requests(traffic.mix, Math.random);
    this.#connections = new Connections(
      traffic.addresses,
      (pipe, dueUs, isError) => {
        this.#recordResult(dueUs, isError, pipe.isClosed);
        this.#ended(pipe, dueUs, isError);
        this.#sendThisTick();
      },
      (pipe) => this.#opened(pipe),
    );
  }

  /**
   * Runs the fill, warm-up and measurement. Calls `measuring` when the warm-up ends, and measures at least until it
   * resolves.
   */
  async run(measuring: () => unknown): Promise<Tally> {
    const { connections, rate, warmUpSeconds, seconds, fill } = this.#traffic;
    await this.#connections.open(connections);
    if (fill) await this.#fill();
    const stop = rate === undefined ? this.#startClosedLoop() : this.#startOpenLoop(rate);
    await pause(warmUpSeconds * 1000);
    this.#fromUs = nowUs();
    await measuring();
    this.#untilUs = Math.max(nowUs(), this.#fromUs + seconds * 1_000_000);
    await pause(Math.ceil((this.#untilUs - nowUs()) / 1000));
    await stop();
    await this.#drain();
    return {
      seconds: (this.#untilUs - this.#fromUs) / 1_000_000,
      latencies: encode(this.#latencies.all),
      p99sMs: this.#latencies.p99sMs,
      lateness: encode(this.#lateness),
      refused: this.#refused,
      lost: this.#lost,
    };
  }

  /** Returns per-second latencies in `.hlog` format. `startMs` is the Unix time at which measurement began. */
  log(startMs: number): string {
    return this.#latencies.log(startMs);
  }

  /** Writes every key once. Refused puts are repeated. Rejects if this takes too long. */
  async #fill(): Promise<void> {
    const { keys } = this.#traffic.mix;
    let next = 0;
    let done = 0;
    const refused: number[] = [];
    const sendNext = (pipe: RequestPipe): void => {
      if (pipe.isClosed) return;
      const index = refused.pop() ?? next++;
      if (index >= keys) return;
      pipe.send(this.#requests.put(index), index);
      pipe.flush();
    };
    this.#ended = (pipe, index, isError) => {
      if (isError) refused.push(index);
      else done++;
      sendNext(pipe);
    };
    for (const pipe of this.#connections.pipes) for (let i = 0; i < FILL_DEPTH; i++) sendNext(pipe);
    await waitUntil('all keys are written', FILL_MS, () => done >= keys || `${done} of ${keys}`);
    this.#ended = () => undefined;
  }

  #startOpenLoop(rate: number): () => Promise<unknown> {
    const gaps = this.#traffic.arrivals === 'poisson' ? poissonGaps(Math.random) : undefined;
    const arrivals = new Arrivals(nowUs(), rate, gaps);
    this.#sendDue = () => {
      const tickUs = nowUs();
      for (let dueUs = arrivals.take(tickUs); dueUs !== undefined; dueUs = arrivals.take(tickUs)) this.#send(dueUs);
      this.#connections.flush();
    };
    const stop = startMetronome(() => this.#sendDue());
    return () => {
      // Send the requests that became due since the last tick before stopping.
      this.#sendDue();
      this.#sendDue = () => undefined;
      return stop();
    };
  }

  /** A reply has already woken the event loop, so send due requests without waiting for the metronome. */
  #sendThisTick(): void {
    if (this.#willSend) return;
    this.#willSend = true;
    setImmediate(() => {
      this.#willSend = false;
      this.#sendDue();
    });
  }

  #send(dueUs: number): void {
    if (this.#isMeasured(dueUs)) record(this.#lateness, nowUs() - dueUs);
    const pipe = this.#connections.next();
    if (pipe === undefined) this.#recordResult(dueUs, true, true);
    else pipe.send(this.#requests.next(), dueUs);
  }

  #startClosedLoop(): () => Promise<unknown> {
    // This many requests could not be sent because there was no connection.
    let unsent = 0;
    const sendNext = (pipe: RequestPipe): void => {
      // If this connection has closed, use another.
      const open = pipe.isClosed ? this.#connections.next() : pipe;
      if (open === undefined) unsent++;
      open?.send(this.#requests.next(), nowUs());
      open?.flush();
    };
    this.#ended = sendNext;
    this.#opened = (pipe) => {
      if (unsent === 0) return;
      unsent--;
      sendNext(pipe);
    };
    for (const pipe of this.#connections.pipes) sendNext(pipe);
    return async () => {
      this.#ended = () => undefined;
      this.#opened = () => undefined;
    };
  }

  #recordResult(dueUs: number, isError: boolean, isLost: boolean): void {
    if (!this.#isMeasured(dueUs)) return;
    if (isLost) this.#lost++;
    else if (isError) this.#refused++;
    else this.#latencies.record(dueUs - this.#fromUs, nowUs() - dueUs);
  }

  #isMeasured(dueUs: number): boolean {
    return dueUs >= this.#fromUs && dueUs < this.#untilUs;
  }

  /** Waits for the answers of the last requests. Those that are not answered in time are lost. */
  async #drain(): Promise<void> {
    await this.#connections.answered(DRAIN_MS);
    const { pipes } = this.#connections;
    this.#connections.close();
    await waitUntil('connections are closed', DRAIN_MS, () => pipes.every(({ isClosed }) => isClosed) || 'not all');
  }
}
