/** Makes one mark of an event that many nodes have seen. Pure. */
import type { MembershipEvent } from '../../../cluster/membership/event.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import { SAME_EVENT_MS } from './limits.js';
import type { Mark } from './report-fields.js';

export interface SeenMark extends Mark {
  /** Who has seen it. Two are enough to know that it was not one alone. */
  readonly by: readonly string[];
}

function isAboutLinks({ what }: Mark): boolean {
  return what === 'down' || what === 'up';
}

/** Each event once, at the time at which it was first seen; oldest first. What is given again changes nothing. */
export function distinctMarks(seen: readonly SeenMark[]): SeenMark[] {
  const marks: SeenMark[] = [];
  const lastAt = new Map<string, number>();
  for (const mark of seen.toSorted((a, b) => a.atMs - b.atMs)) {
    const { node, what, atMs, detail } = mark;
    const about = isAboutLinks(mark) ? node : `${node} ${what} ${atMs} ${detail}`;
    const at = lastAt.get(about) ?? marks.length;
    const last = marks.at(at);
    if (last?.what === what && atMs - last.atMs <= SAME_EVENT_MS) {
      marks[at] = { ...last, by: [...new Set([...last.by, ...mark.by])].slice(0, 2) };
    } else lastAt.set(about, marks.push(mark) - 1);
  }
  return marks;
}

/** A node that was frozen or cut off has seen all others go and come. That is left out where others have seen it go or come itself. */
export function believedMarks(marks: readonly SeenMark[]): Mark[] {
  const agreed = marks.filter((mark) => isAboutLinks(mark) && mark.by.length > 1);
  const isOwnFault = ({ by, atMs }: SeenMark): boolean =>
    by.length === 1 && agreed.some((other) => other.node === by[0] && Math.abs(other.atMs - atMs) <= SAME_EVENT_MS);
  // A node that has just started was away, but not confused.
  const hasStarted = ({ by, atMs }: SeenMark): boolean =>
    marks.some(
      (other) =>
        other.what === 'started' &&
        other.node === by[0] &&
        other.atMs <= atMs &&
        atMs - other.atMs <= 2 * SAME_EVENT_MS,
    );
  return marks
    .filter((mark) => !isAboutLinks(mark) || !isOwnFault(mark) || hasStarted(mark))
    .map(({ atMs, node, what, detail }) => ({ atMs, node, what, detail }));
}

/** Who has joined, left or was forgotten. All nodes have the same history, also after a restart. */
export function membershipMarks(events: readonly MembershipEvent[], sinceMs: number): Mark[] {
  const marks: Mark[] = [];
  const addresses = new Map<string, string>();
  for (const { dot, content } of events) {
    if (content === undefined) continue;
    if ('member' in content) addresses.set(content.node, `${content.member.host}:${content.member.port}`);
    const atMs = Math.round(dot.counter / COUNTERS_PER_MS);
    if (atMs <= sinceMs) continue;
    const mark = (node: string, what: Mark['what']) =>
      marks.push({ atMs, node, what, detail: addresses.get(node) ?? '' });
    if (content.kind === 'replace') mark(content.replaced, 'forgotten');
    if (content.kind === 'join' || content.kind === 'replace') mark(content.node, 'joined');
    if (content.kind === 'gone') mark(content.node, 'left');
    if (content.kind === 'forget') mark(content.node, 'forgotten');
  }
  return marks;
}
