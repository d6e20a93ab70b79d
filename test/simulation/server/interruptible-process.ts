/**
 * A process in which time passes while code runs, and which can be paused or killed between two messages of one tick.
 *
 * A simulated event cannot be suspended. After a pause begins, the rest of the event therefore runs at once, but sees
 * the time at which the pause ends, and its output is held back until then.
 */
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Link, LinkEvents, Transport } from '../../../cluster/ports/transport.js';
import type { World } from '../../../cluster/ports/world.js';
import type { Incarnation } from '../world/machine.js';
import type { Scheduler } from '../world/scheduler.js';

/** Maximum lead of a busy process's clock. A script that took 20 ms could move to a real worker thread. */
export const LEAD_US_MAX = 8_000;

/** A read costs as much as this many bytes. Larger reads than the maximum consist of values, which are only copied. */
const READ_BYTES = { fixed: 50, max: 32_768 };

export type MessageMoment = 'before sending' | 'between two sends' | 'before receiving' | 'after receiving';

export class InterruptibleProcess {
  /** Called around each write to, and each read from, a link to another node. */
  onMessage: ((moment: MessageMoment) => void) | undefined;
  /** Called before each reading of the clock, which scripts do as they run. */
  onClockRead: (() => void) | undefined;
  /** The CPU time that a byte from another node takes. The tick's output, and all later events, wait for that time. */
  cpuUsPerByte = 0;
  /** A node calibrates its clock in whole milliseconds, so it lags by a fraction of one unless this is set. */
  hasExactClock = false;
  /** Whether requests of clients run during a pause, and so before the timers and messages that reveal it. */
  servesWhilePaused = false;
  readonly world: World;
  #owedUs = 0;
  #nowUs = 0;
  #lastSendingEvent = 0;
  #heldOutput: (() => void)[] = [];
  #slew = { rate: 1, sinceUs: 0, driftUs: 0 };

  /** Each reading of the clock takes `clockReadUs`. */
  constructor(
    private readonly scheduler: Scheduler,
    readonly incarnation: Incarnation,
    world: World,
    private readonly clockReadUs: number,
  ) {
    const epochMs = (): number => world.clock.nowMs() - Math.floor(scheduler.nowUs / 1000);
    this.world = {
      ...world,
      clock: { nowMs: () => epochMs() + this.#readClockMs(), monotonicUs: () => this.#slewed(this.#readClock()) },
      timers: this.#timersOn(world.timers),
      transport: this.#transportOn(world.transport),
    };
  }

  /** From now on, both clocks and new timeouts run at this rate, as while NTP corrects the time. */
  setClockRate(rate: number): void {
    const sinceUs = Math.max(this.#nowUs, this.#eventUs);
    this.#slew = { rate, sinceUs, driftUs: this.#slewed(sinceUs) - sinceUs };
  }

  /** Performs output now, after the current pause, or never if the process is dead. */
  output(perform: () => void): void {
    const { incarnation, scheduler } = this;
    if (!incarnation.alive) return;
    if (!this.#isPaused) perform();
    else if (this.#heldOutput.push(perform) === 1) {
      scheduler.after(incarnation.frozenUntilUs - scheduler.nowUs - 1, undefined, () => {
        for (const held of this.#heldOutput.splice(0)) held();
      });
    }
  }

  get #isPaused(): boolean {
    return this.incarnation.frozenUntilUs > this.scheduler.nowUs;
  }

  get #eventUs(): number {
    return Math.max(this.scheduler.nowUs, this.incarnation.frozenUntilUs);
  }

  #charge(bytes: number): void {
    if (this.#owedUs === 0) {
      this.world.timers.endOfTick(() => {
        this.incarnation.frozenUntilUs = this.#eventUs + this.#owedUs;
        this.#owedUs = 0;
      });
    }
    this.#owedUs += Math.ceil(this.cpuUsPerByte * (READ_BYTES.fixed + Math.min(bytes, READ_BYTES.max)));
  }

  #readClockMs(): number {
    const { incarnation } = this;
    if (this.hasExactClock && !incarnation.hasOpened)
      incarnation.frozenUntilUs = Math.ceil(this.#eventUs / 1000) * 1000;
    return Math.floor(this.#slewed(this.#readClock()) / 1000);
  }

  #slewed(trueUs: number): number {
    const { driftUs, rate, sinceUs } = this.#slew;
    return trueUs + driftUs + Math.round((trueUs - sinceUs) * (rate - 1));
  }

  #readClock(): number {
    this.onClockRead?.();
    const eventUs = this.#eventUs;
    this.#nowUs = Math.min(Math.max(this.#nowUs + this.clockReadUs, eventUs), eventUs + LEAD_US_MAX);
    return this.#nowUs;
  }

  #timersOn(timers: Timers): Timers {
    const leadMs = (): number => (Math.max(this.#nowUs, this.#eventUs) - this.scheduler.nowUs) / 1000;
    return {
      every: timers.every,
      // As in Node.js, a timer takes at least a millisecond, so the current tick ends first.
      after: (delayMs, callback) => timers.after(Math.max(1, delayMs) / this.#slew.rate + leadMs(), callback),
      endOfTick: (callback, isLast) => timers.endOfTick(isLast ? () => timers.endOfTick(callback) : callback),
    };
  }

  #transportOn(transport: Transport): Transport {
    return {
      dial: (address, events) => this.#linkOn(transport.dial(address, this.#eventsOn(events))),
      listen: (address, accept) => transport.listen(address, (link) => this.#eventsOn(accept(this.#linkOn(link)))),
    };
  }

  #linkOn(link: Link): Link {
    return {
      ...link,
      write: (bytes) => {
        const { executed } = this.scheduler;
        this.onMessage?.(this.#lastSendingEvent === executed ? 'between two sends' : 'before sending');
        this.#lastSendingEvent = executed;
        if (this.incarnation.alive && !this.#isPaused) return link.write(bytes);
        const copy = Buffer.from(bytes);
        this.output(() => link.write(copy));
        return true;
      },
      close: (reason) => this.output(() => link.close(reason)),
    };
  }

  #eventsOn(events: LinkEvents): LinkEvents {
    return {
      opened: () => events.opened(),
      closed: (reason) => events.closed(reason),
      received: (chunk) => {
        this.onMessage?.('before receiving');
        if (!this.incarnation.alive) return;
        if (this.cpuUsPerByte > 0) this.#charge(chunk.length);
        events.received(chunk);
        this.onMessage?.('after receiving');
      },
    };
  }
}
