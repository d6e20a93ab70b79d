/** One key: its value, and what each replica holds. */
import { useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/amounts.js';
import type { Copies, Excerpt, Replica, ShownKey, Version } from '../api-fields.js';
import { UNASKED_ELEMENTS_MAX } from '../limits.js';
import { ask, useAsked } from './ask.js';
import { Pager, usePages } from './pages.js';
import { Answered, Bytes, Card, type Column, countOf, Name, Quiet, spanText, Table, timeText } from './parts.js';
import { Groups } from './queues-view.js';
import { letterOf, Siblings } from './siblings.js';

const ROLES: Readonly<Record<string, string>> = {
  primary: 'replica',
  receiver: 'becomes a replica',
  retiring: 'was a replica',
  fallback: 'stands in',
};

export function OneKey({ named }: { named: NamedKey }) {
  const [readings, setReadings] = useState(0);
  const [isMerged, setMerged] = useState(false);
  const view = useAsked(() => ask('key', named), [readings]);
  const readAgain = (merged: boolean): void => {
    setMerged(merged);
    setReadings(readings + 1);
  };
  const again = (
    <button type="button" onClick={() => readAgain(false)}>
      Read again
    </button>
  );
  return (
    <>
      <Card title={<Name of={named.key} />} note={again}>
        {isMerged && <p class="done">Your value is written.</p>}
        <Answered asked={view}>
          {(key) => (
            <>
              <Facts of={key} />
              {key.type === 'string' && <Siblings named={named} view={key} written={() => readAgain(true)} />}
              {key.type !== 'string' && key.length !== null && <Elements named={named} view={key} />}
            </>
          )}
        </Answered>
      </Card>
      {view.answer?.type === 'stream' && <Groups of={[{ ...named, length: view.answer.length ?? 0 }]} />}
      {view.answer && <Replicas view={view.answer} />}
    </>
  );
}

function Facts({ of: { type, length, ttlMs } }: { of: ShownKey }) {
  if (type === 'none') return <Quiet>There is no such key.</Quiet>;
  const size = length === null ? [] : [type === 'string' ? bytesText(length) : countOf(length, 'element')];
  return (
    <p class="quiet">
      <span class="tag">{type}</span>{' '}
      {[...size, ...(ttlMs === null ? [] : [`expires in ${spanText(ttlMs / 1000)}`])].join(' · ')}
    </p>
  );
}

function Elements({ named, view: { type, length } }: { named: NamedKey; view: ShownKey }) {
  const [isWanted, setWanted] = useState((length ?? 0) <= UNASKED_ELEMENTS_MAX);
  if (isWanted) return <ElementPages named={named} type={type} />;
  return (
    <>
      <Quiet>This key is long. To show a page of it, a node may have to read all of it, and clients may wait.</Quiet>
      <button type="button" onClick={() => setWanted(true)}>
        Show its elements
      </button>
    </>
  );
}

function ElementPages({ named, type }: { named: NamedKey; type: string }) {
  const pages = usePages();
  const page = useAsked(() => ask('elements', { ...named, type, cursor: pages.cursor }), [pages.cursor]);
  const columnOf = (title: string, at: number): Column<readonly Excerpt[]> => ({
    title,
    kind: ['index', 'rank', 'score', 'id'].includes(title) ? 'number' : 'bytes',
    cell: (cells) => <Bytes of={cells[at]} />,
  });
  return (
    <>
      <Answered asked={page}>
        {({ rows, columns }) => <Table rows={rows} columns={columns.map(columnOf)} empty="Nothing on this page." />}
      </Answered>
      <Pager pages={pages} next={page.answer?.cursor} />
    </>
  );
}

function Replicas({ view }: { view: ShownKey }) {
  const { copies, type } = view;
  if (typeof copies === 'string') {
    return (
      <Card title="Replicas">
        <Quiet>{copies}</Quiet>
      </Card>
    );
  }
  const columns: Column<Replica>[] = [
    { title: 'node', cell: ({ address }) => address },
    { title: 'role', cell: ({ role }) => ROLES[role] ?? role },
    {
      title: 'holds',
      cell: ({ state, versions, missing }) => (
        <>
          {state !== 'holds' && <span class={state === 'nothing' ? 'quiet' : 'tag bad'}>{state}</span>}
          {versions.map((version) => (
            <Held version={version} view={view} />
          ))}
          {missing > 0 && <span class="tag poor">lacks {countOf(missing, 'version')}</span>}
        </>
      ),
    },
  ];
  return (
    <Card title="Replicas" note={`partition ${copies.partition} · ${agreementOf(copies)}`}>
      <Table rows={copies.replicas} columns={columns} />
      {type !== 'string' && type !== 'none' && (
        <Quiet>The elements of a long collection are kept apart, and are not compared here.</Quiet>
      )}
    </Card>
  );
}

function agreementOf({ areEqual, replicas }: Copies): string {
  if (!areEqual) return 'they differed; reads repair that';
  const haveAnswered = replicas.every(({ state }) => state === 'holds' || state === 'nothing');
  return haveAnswered ? 'all hold the same' : 'those that answer hold the same';
}

function Held({ version, view: { siblings } }: { version: Version; view: ShownKey }) {
  const sibling = siblings.length > 1 ? siblings.findIndex(({ sha256 }) => sha256 === version.sha256) : -1;
  return (
    <div class="held" title={`dot ${version.dot}`}>
      {sibling >= 0 && <span class="tag busy">{letterOf(sibling)}</span>}{' '}
      {version.isDeletion ? 'a deletion' : bytesText(version.bytes)}, written {timeText(version.written)}{' '}
      {!version.isDeletion && (
        <code class="quiet" title="The beginning of its SHA-256">
          {version.sha256.slice(0, 8)}
        </code>
      )}{' '}
      {version.isSuperseded && <span class="tag poor">replaced elsewhere</span>}
    </div>
  );
}
