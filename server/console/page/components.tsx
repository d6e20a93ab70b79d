/** UI components shared by all views. */
import type { ComponentChildren } from 'preact';
import type { NamedKey, Report } from '../../monitoring/cluster/report-fields.js';
import { bytesText, countText, durationText, secondsBetween } from '../../monitoring/status/format.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { escaped } from '../../types/view/escaping.js';
import type { Excerpt } from '../../types/view/forms.js';
import type { QueryState } from './api-client.js';
import { colourOf, nameOf } from './nodes.js';
import { linkToKey } from './route.js';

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

/** Renders a query's result, its error or a loading indicator. */
export function QueryResult<Data>(props: { query: QueryState<Data>; children: (data: Data) => ComponentChildren }) {
  const { data, failure } = props.query;
  return (
    <>
      {failure && <p class={failure.status === 403 ? 'quiet' : 'fault'}>{failure.message}</p>}
      {data === undefined ? !failure && <Quiet>Loading …</Quiet> : props.children(data)}
    </>
  );
}

/** Warns that a report is incomplete because some nodes did not respond. */
export function MissingNodes({ report: { silent }, nodes }: { report: Report; nodes: readonly NodeStatus[] }) {
  if (silent.length === 0) return null;
  const who = silent.length > 3 ? countOf(silent.length, 'node') : silent.map((id) => nameOf(id, nodes)).join(', ');
  return <p class="quiet warn">No answer from {who}: results are incomplete.</p>;
}

export interface Column<Row> {
  readonly title: string;
  /** `number` columns are right-aligned. `bytes` columns show user data and take the remaining width. */
  readonly kind?: 'number' | 'bytes' | 'buttons';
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

/** Renders advice text. Commands in backticks can be selected with one click. */
export function Advice({ text }: { text: string }) {
  return <>{text.split('`').map((piece, at) => (at % 2 === 0 ? piece : <kbd>{piece}</kbd>))}</>;
}

/** Renders escaped user data, with its full size if it was truncated. */
export function Bytes({ of: { bytes, length } }: { of: Excerpt }) {
  return (
    <>
      <bdi class="written">{escaped(bytes)}</bdi>
      {bytes.length < length && <span class="quiet"> … {bytesText(length)}</span>}
    </>
  );
}

/** Renders the name of a key or group. */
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

/** A progress bar. `part` is the filled fraction, from 0 to 1. */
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

/** `since 14:02:11 (3 min 5 s)`. `now` is the time of the report, because the browser's clock may be wrong. */
export function sinceText(since: string | null, now: string): string {
  return since === null
    ? 'since an unknown time'
    : `since ${timeText(since)} (${spanText(secondsBetween(since, now))})`;
}
