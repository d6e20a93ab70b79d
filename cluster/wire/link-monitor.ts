/**
 * A single timer that monitors all outbound links. A link is *active* while it awaits a reply, handshake or PONG, and
 * is then checked on every timer tick. Idle links are checked round-robin, less often the more there are, so they cost
 * about the same with ten nodes as with a hundred. Ticks with nothing to check are skipped.
 *
 * ```
 *   idle --PING sent, request sent, or link lost--> active
 *   active --nothing outstanding--> idle
 * ```
 */
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import { idleCheckPeriodMs, TICK_MAX_MS } from './limits.js';

export interface MonitoredLink {
  /** Set by the monitor if the link will be checked on the next tick. */
  active: boolean;
  /** Handles due timeouts and pings. Returns whether the link should be active. */
  check(nowUs: number): boolean;
}

const TICKS_PER_TIMEOUT = 10;
const TICK_MIN_MS = 5;
/** How many idle links are checked together. */
const IDLE_BATCH_SIZE = 5;
/** Maximum consecutive ticks to skip, so that new links are checked promptly. */
const SKIPPED_TICKS_MAX = 10;
/** A timer that takes this many ticks instead of one indicates that this node stalled. */
const LATE_TICKS = 3;

export class LinkMonitor {
  /** Interval between checks of active links. */
  readonly tickMs: number;
  /** When this node last resumed from a stall. Earlier requests may not have been sent until then. */
  resumedUs = 0;
  readonly #world: Pick<World, 'clock' | 'timers'>;
  readonly #links: MonitoredLink[] = [];
  #active: MonitoredLink[] = [];
  /** Swapped with `#active` on each tick. */
  #spare: MonitoredLink[] = [];
  #cursor = 0;
  /** Number of idle links due for a check. The fractional part carries over to the next tick. */
  #due = 0;
  #timer: Timer | undefined;
  /** The current timer's delay, in ticks. */
  #ticks = 0;
  #scheduledUs = 0;
  /** When the timer last fired. The check has all data that arrived before that, however long the tick has taken. */
  #firedUs = 0;
  #skippedTick = false;

  constructor(world: Pick<World, 'clock' | 'timers'>, requestTimeoutMs: number) {
    this.#world = world;
    this.tickMs = Math.min(TICK_MAX_MS, Math.max(TICK_MIN_MS, Math.floor(requestTimeoutMs / TICKS_PER_TIMEOUT)));
  }

  add(link: MonitoredLink): void {
    this.#links.push(link);
    if (this.#timer === undefined) this.#schedule();
  }

  remove(link: MonitoredLink): void {
    const at = this.#links.indexOf(link);
    if (at >= 0) this.#links.splice(at, 1);
    if (this.#links.length > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  /** HOT PATH. Marks the link as active, so it is checked from the next tick on. */
  activate(link: MonitoredLink): void {
    if (link.active) return;
    link.active = true;
    this.#active.push(link);
    if (this.#ticks > 1) this.#scheduleSooner();
  }

  /** Sets the timer for the next tick with a link to check. */
  #schedule(): void {
    this.#ticks = this.#active.length > 0 ? 1 : this.#ticksToIdle();
    this.#scheduledUs = this.#world.clock.monotonicUs();
    this.#timer = this.#world.timers.after(this.#ticks * this.tickMs, this.#onTimer);
  }

  /** Moves the timer forward to the next tick. */
  #scheduleSooner(): void {
    if (this.#timer === undefined) return;
    const sinceMs = (this.#world.clock.monotonicUs() - this.#scheduledUs) / 1000;
    const ticks = Math.floor(sinceMs / this.tickMs) + 1;
    if (ticks >= this.#ticks) return;
    this.#timer.stop();
    this.#ticks = ticks;
    this.#timer = this.#world.timers.after(ticks * this.tickMs - sinceMs, this.#onTimer);
  }

  /** Defer the check, so that data received during a stall is read first. */
  readonly #onTimer = (): void => {
    this.#firedUs = this.#world.clock.monotonicUs();
    this.#world.timers.endOfTick(this.#check);
  };

  readonly #check = (): void => {
    // Another timer may have been set since this one fired.
    this.#timer?.stop();
    this.#timer = undefined;
    this.#tick();
    // A check may have added a link, or removed the last one.
    if (this.#timer === undefined && this.#links.length > 0) this.#schedule();
  };

  #tick(): void {
    const nowUs = this.#world.clock.monotonicUs();
    const late = nowUs - this.#scheduledUs > (this.#ticks - 1 + LATE_TICKS) * this.tickMs * 1000;
    // Skip one check after a stall, because pending requests may not even have been sent yet.
    this.#skippedTick = late && !this.#skippedTick;
    if (this.#skippedTick) {
      this.resumedUs = nowUs;
      return;
    }
    this.#checkActive(this.#firedUs);
    this.#checkIdle(this.#firedUs);
  }

  #checkActive(nowUs: number): void {
    const due = this.#active;
    this.#active = this.#spare;
    this.#spare = due;
    for (const link of due) {
      link.active = false;
      if (link.check(nowUs)) this.activate(link);
    }
    due.length = 0;
  }

  #checkIdle(nowUs: number): void {
    const links = this.#links;
    this.#due += this.#ticks * this.#idleChecksPerTick();
    if (this.#due < this.#idleBatchSize()) return;
    for (; this.#due >= 1; this.#due--) {
      // A check may remove links.
      this.#cursor = (this.#cursor + 1) % Math.max(1, links.length);
      const link = links[this.#cursor];
      if (link !== undefined && !link.active && link.check(nowUs)) this.activate(link);
    }
  }

  /** Returns the number of ticks until the next batch of idle links is due. */
  #ticksToIdle(): number {
    const ticks = Math.ceil((this.#idleBatchSize() - this.#due) / this.#idleChecksPerTick());
    return Math.min(SKIPPED_TICKS_MAX, Math.max(1, ticks));
  }

  /** Average number of idle links to check per tick. May be fractional. */
  #idleChecksPerTick(): number {
    const count = this.#links.length;
    return count / Math.max(1, idleCheckPeriodMs(count) / this.tickMs);
  }

  /** Idle checks are cheaper in batches. */
  #idleBatchSize(): number {
    return Math.min(IDLE_BATCH_SIZE, this.#links.length);
  }
}
