/** Logs membership changes and rejections, marked with the field `audit`. */
import type { Clock } from '../ports/clock.js';
import { audit, type Log } from '../ports/log.js';
import type { NodeId } from '../ring/ring.js';
import type { EventKind, MembershipEvent } from './event.js';
import { REFUSAL_LOG_PERIOD_MS } from './limits.js';
import type { Member } from './membership.js';

const REFUSALS_REMEMBERED_MAX = 1_000;

/** The value of `from` if this node itself, or its operator, was the cause. */
export const THIS_NODE = 'this node';

const MESSAGES: Record<EventKind, string> = {
  found: 'a node has founded the cluster',
  join: 'a node joins the cluster',
  leave: 'a node leaves the cluster',
  forget: 'a node is forgotten',
  gone: 'a node has left the cluster',
  replace: 'a node takes the place of another one',
  update: 'a node has changed',
  machine: 'a node has announced its machine',
  rule: 'a node has announced its write-zones',
  spread: 'the replicas are spread over the current machines',
  neighbours: 'the replicas move to the neighbours of their leaders',
};

/** The kinds of input or request that can be rejected. */
export type Refused = 'gossip' | 'event' | 'holding' | 'history' | 'forget' | 'meet' | 'join';

export class Audit {
  /** When each refusal was logged last, in monotonic µs. */
  readonly #refusals = new Map<string, number>();

  constructor(
    private readonly log: Log,
    private readonly clock: Clock,
  ) {}

  /** Logs a newly learned event. `from` is the sender's address, or `THIS_NODE`. */
  logEvent({ by, dot, content }: MembershipEvent, member: Member | undefined, from: string): void {
    const replaced = content?.kind === 'replace' ? content.replaced : undefined;
    const at = member && `${member.host}:${member.peerPort}`;
    const fields = {
      ...audit(content?.node, from, content?.kind ?? 'unknown event'),
      at,
      zone: member?.zone,
      machine: member?.machine,
      replaced,
    };
    const message = content === undefined ? 'an event that only a newer version knows' : MESSAGES[content.kind];
    this.log.info({ ...fields, by, counter: dot.counter }, message);
  }

  /** Logs a change that affects node `who` but is not a membership event. */
  logChange(what: string, who: NodeId, from: string, message: string): void {
    this.log.warn(audit(who, from, what), message);
  }

  /** Logs a rejection. Identical rejections are logged at most once per `REFUSAL_LOG_PERIOD_MS`. */
  refused(refused: Refused, who: NodeId | undefined, from: string, reason: string): void {
    const nowUs = this.clock.monotonicUs();
    const name = `${refused} ${who} ${from} ${reason}`;
    const loggedUs = this.#refusals.get(name);
    if (loggedUs !== undefined && nowUs - loggedUs < REFUSAL_LOG_PERIOD_MS * 1000) return;
    if (this.#refusals.size >= REFUSALS_REMEMBERED_MAX) this.#refusals.clear();
    this.#refusals.set(name, nowUs);
    this.log.warn({ ...audit(who, from, `${refused} refused`), reason }, 'refused');
  }
}
