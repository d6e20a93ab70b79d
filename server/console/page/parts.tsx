/** What all views are made of. */
import type { ComponentChildren } from 'preact';
import type { NamedKey, Report } from '../../monitoring/cluster/report-fields.js';
import { bytesText, countText, durationText } from '../../monitoring/status/amounts.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import type { Excerpt } from '../api-fields.js';
import { escaped } from '../readable.js';
import type { LatestAnswer } from './ask.js';
import { colourOf, nameOf } from './nodes.js';
import { linkToKey } from './place.js';

const NAME_BYTES_MAX = 300;
const S_PER_DAY = 86_400;

export function Card(props: { title: ComponentChildren; note?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      <header>
        <h2>{props.title}</h2>
        {props.note && <div class="note">{props.note}</div>}
      </header>
      {props.children}
    </section>
  );
}

export function Quiet({ children }: { children: ComponentChildren }) {
  return <p class="quiet">{children}</p>;
}

/** Shows an answer once it is there, and why it is not. */
export function Answered<Answer>(props: {
  asked: LatestAnswer<Answer>;
  children: (answer: Answer) => ComponentChildren;
}) {
  const { answer, fault } = props.asked;
  return (
    <>
      {fault && <p class={fault.status === 403 ? 'quiet' : 'fault'}>{fault.message}</p>}
      {answer === undefined ? !fault && <Quiet>Asking …</Quiet> : props.children(answer)}
    </>
  );
}

/** Says whose part a report lacks. */
export function Silent({ report: { silent }, nodes }: { report: Report; nodes: readonly NodeStatus[] }) {
  if (silent.length === 0) return null;
  const who = silent.length > 3 ? countOf(silent.length, 'node') : silent.map((id) => nameOf(id, nodes)).join(', ');
  return <p class="quiet warn">No answer from {who}: that part is missing.</p>;
}

export interface Column<Row> {
  readonly title: string;
  /** `number`: at the right. `bytes`: what clients wrote; it takes the room that is left. */
  readonly kind?: 'number' | 'bytes';
  readonly cell: (row: Row) => ComponentChildren;
}

export function Table<Row>(props: { rows: readonly Row[]; columns: readonly Column<Row>[]; empty?: string }) {
  if (props.rows.length === 0) return <Quiet>{props.empty}</Quiet>;
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {props.columns.map(({ title, kind }) => (
              <th class={kind}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.rows.map((row) => (
            <tr>
              {props.columns.map(({ kind, cell }) => (
                <td class={kind}>{cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Commands stand between backticks, and one click selects them. */
export function Advice({ text }: { text: string }) {
  return <>{text.split('`').map((piece, at) => (at % 2 === 0 ? piece : <kbd>{piece}</kbd>))}</>;
}

/** What a client wrote. */
export function Bytes({ of: { bytes, length } }: { of: Excerpt }) {
  return (
    <>
      <bdi class="written">{escaped(bytes)}</bdi>
      {bytes.length < length && <span class="quiet"> … {bytesText(length)}</span>}
    </>
  );
}

/** The name of a key or a group. */
export function Name({ of }: { of: string }) {
  if (of === '') return <i>empty name</i>;
  return <Bytes of={{ bytes: of.slice(0, NAME_BYTES_MAX), length: of.length }} />;
}

export function KeyLink({ to }: { to: NamedKey }) {
  return (
    <a href={linkToKey(to)}>
      <Name of={to.key} />
      {to.db !== 0 && <span class="tag">db {to.db}</span>}
    </a>
  );
}

export function NodeName({ id, nodes }: { id: string; nodes: readonly NodeStatus[] }) {
  return (
    <span class="node">
      <i style={{ background: colourOf(id) }} />
      {nameOf(id, nodes)}
    </span>
  );
}

/** `part`: 0 to 1. */
export function Bar({ part, isHigh }: { part: number; isHigh?: boolean }) {
  return (
    <span class={isHigh ? 'bar high' : 'bar'}>
      <span style={{ width: `${Math.min(100, part * 100)}%` }} />
    </span>
  );
}

export function countOf(count: number, what: string): string {
  return `${countText(count)} ${what}${count === 1 ? '' : 's'}`;
}

export function timeText(at: number | string): string {
  const time = new Date(at);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? time.toLocaleTimeString('en-GB') : time.toLocaleString('sv-SE');
}

export function spanText(seconds: number): string {
  const days = Math.round(seconds / S_PER_DAY);
  return days < 2 ? durationText(seconds) : countOf(days, 'day');
}
