/**
 * HOT PATH: each command reads `areOn`. If clients write faster than the node can pass on, their writes wait here: one
 * command for each client, in the order in which they came. Nothing more of such a client is read. A write is refused
 * only if no waiting write at all has begun for some request timeouts.
 */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { ClientConnection } from '../connection/connection.js';
import { ROOM_CHECK_MS, ROOM_TIMEOUTS_MAX, WRITES_LET_GO_MAX } from '../connection/limits.js';

/** Where writes go. */
export interface WriteRoom {
  readonly isFull: boolean;
  onRoom(cameRoom: () => void): void;
  awaitRoom(): void;
}

interface WaitingWrite {
  readonly connection: ClientConnection;
  readonly sinceUs: number;
  readonly run: () => void;
  readonly refuse: () => void;
}

export class WaitingWrites {
  /** Writes that have waited and were refused, since the start. */
  refused = 0;
  readonly #world: { readonly clock: Clock; readonly timers: Timers };
  readonly #room: WriteRoom;
  readonly #timeoutMs: () => number;
  #waiting: WaitingWrite[] = [];
  /** The index of the first waiting write. */
  #head = 0;
  #letGoUs = 0;
  #isDue = false;
  #isChecking = false;

  /** `timeoutMs`: how long a request may wait for replicas. */
  constructor(world: { readonly clock: Clock; readonly timers: Timers }, room: WriteRoom, timeoutMs: () => number) {
    this.#world = world;
    this.#room = room;
    this.#timeoutMs = timeoutMs;
    room.onRoom(this.#letGoSoon);
  }

  /** Whether a write has to wait. */
  get areOn(): boolean {
    return this.#room.isFull || this.count > 0;
  }

  /** How many wait. */
  get count(): number {
    return this.#waiting.length - this.#head;
  }

  /**
   * Keeps back the client's further requests, and calls `run` once there is room, after all that wait already. If there
   * is no room for too long, it calls `refuse`. It calls one of them even if the client has gone.
   */
  hold(connection: ClientConnection, run: () => void, refuse: () => void): void {
    connection.requests.suspend();
    this.#waiting.push({ connection, sinceUs: this.#world.clock.monotonicUs(), run, refuse });
    this.#room.awaitRoom();
    this.#check();
  }

  /** Runs all waiting writes, whatever the room, because the server closes. */
  end(): void {
    while (this.count > 0) this.#next()?.run();
  }

  readonly #letGoSoon = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#world.timers.endOfTurn(this.#letGo);
  };

  readonly #letGo = (): void => {
    this.#isDue = false;
    for (let count = 0; this.count > 0; count++) {
      if (this.#room.isFull) {
        this.#room.awaitRoom();
        return;
      }
      if (count === WRITES_LET_GO_MAX) {
        this.#letGoSoon();
        return;
      }
      this.#letGoUs = this.#world.clock.monotonicUs();
      this.#goOn((write) => write.run());
    }
  };

  /** Checks from time to time whether there is room, or has been none for too long. */
  #check(): void {
    if (this.#isChecking || this.count === 0) return;
    this.#isChecking = true;
    this.#world.timers.after(ROOM_CHECK_MS, () => {
      this.#isChecking = false;
      if (!this.#room.isFull) this.#letGoSoon();
      else this.#refuseLate();
      this.#check();
    });
  }

  #refuseLate(): void {
    const lateUs = this.#world.clock.monotonicUs() - this.#timeoutMs() * ROOM_TIMEOUTS_MAX * 1000;
    if (this.#letGoUs > lateUs) return;
    for (let first = this.#waiting[this.#head]; first !== undefined && first.sinceUs <= lateUs; ) {
      this.refused++;
      this.#goOn((write) => write.refuse());
      first = this.#waiting[this.#head];
    }
  }

  #goOn(end: (write: WaitingWrite) => void): void {
    const write = this.#next();
    if (write === undefined) return;
    const { requests } = write.connection;
    // If a command runs alone, the requests behind it wait until it is answered. Others may have to wait once more, for something else.
    if (requests.isAlone) end(write);
    else requests.resumeWith(() => end(write));
  }

  #next(): WaitingWrite | undefined {
    const write = this.#waiting[this.#head++];
    if (this.#head * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    return write;
  }
}
