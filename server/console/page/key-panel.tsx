/** Shows a key's value and its versions on each replica. */
import { useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import type { Copies, Excerpt, KeyDetails, Replica, Version } from '../api-types.js';
import { AUTOLOAD_ELEMENTS_MAX } from '../limits.js';
import { callApi, useQuery } from './api-client.js';
import {
  Bytes,
  Card,
  type Column,
  countOf,
  Name,
  QueryResult,
  Quiet,
  spanText,
  Table,
  timeText,
} from './components.js';
import { DocumentTree } from './document-tree.js';
import { Pager, usePages } from './pagination.js';
import { Groups } from './queues-view.js';
import { letterOf, Siblings } from './siblings.js';

const ROLES: Readonly<Record<string, string>> = {
  primary: 'replica',
  receiver: 'incoming replica',
  retiring: 'former replica',
  fallback: 'fallback',
};

export function KeyPanel({ named }: { named: NamedKey }) {
  const [reloads, setReloads] = useState(0);
  const [isMerged, setMerged] = useState(false);
  const view = useQuery(() => callApi('key', named), [reloads]);
  const reload = (merged: boolean): void => {
    setMerged(merged);
    setReloads(reloads + 1);
  };
  const reloadButton = (
    <button type="button" onClick={() => reload(false)}>
      Reload
    </button>
  );
  return (
    <>
      <Card title={<Name of={named.key} />} note={reloadButton}>
        {isMerged && <p class="done">Your value was saved.</p>}
        <QueryResult query={view}>
          {(key) => (
            <>
              <KeySummary of={key} />
              {key.type === 'string' && <Siblings named={named} view={key} written={() => reload(true)} />}
              {key.type === 'ReJSON-RL' && <DocumentTree named={named} />}
              {key.type !== 'string' && key.length !== null && <Elements named={named} view={key} />}
            </>
          )}
        </QueryResult>
      </Card>
      {view.data?.type === 'stream' && <Groups of={[{ ...named, length: view.data.length ?? 0 }]} />}
      {view.data && <Replicas view={view.data} />}
    </>
  );
}

function KeySummary({ of: { type, length, ttlMs } }: { of: KeyDetails }) {
  if (type === 'none') return <Quiet>There is no such key.</Quiet>;
  const size = length === null ? [] : [type === 'string' ? bytesText(length) : countOf(length, 'element')];
  return (
    <p class="quiet">
      <span class="tag">{type}</span>{' '}
      {[...size, ...(ttlMs === null ? [] : [`expires in ${spanText(ttlMs / 1000)}`])].join(' · ')}
    </p>
  );
}

function Elements({ named, view: { type, length } }: { named: NamedKey; view: KeyDetails }) {
  const [isWanted, setWanted] = useState((length ?? 0) <= AUTOLOAD_ELEMENTS_MAX);
  if (isWanted) return <ElementPages named={named} type={type} />;
  return (
    <>
      <Quiet>This key is large. Showing a page may require reading all of it, which can delay clients.</Quiet>
      <button type="button" onClick={() => setWanted(true)}>
        Show its elements
      </button>
    </>
  );
}

function ElementPages({ named, type }: { named: NamedKey; type: string }) {
  const pages = usePages();
  const page = useQuery(() => callApi('elements', { ...named, type, cursor: pages.cursor }), [pages.cursor]);
  const columnOf = (title: string, at: number): Column<readonly Excerpt[]> => ({
    title,
    kind: ['index', 'rank', 'score', 'id'].includes(title) ? 'number' : 'bytes',
    cell: (cells) => <Bytes of={cells[at]} />,
  });
  return (
    <>
      <QueryResult query={page}>
        {({ rows, columns }) => <Table rows={rows} columns={columns.map(columnOf)} empty="Nothing on this page." />}
      </QueryResult>
      <Pager pages={pages} next={page.data?.cursor} />
    </>
  );
}

function Replicas({ view }: { view: KeyDetails }) {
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
            <VersionLine version={version} view={view} />
          ))}
          {missing > 0 && <span class="tag poor">missing {countOf(missing, 'version')}</span>}
        </>
      ),
    },
  ];
  return (
    <Card title="Replicas" note={`partition ${copies.partition} · ${agreementOf(copies)}`}>
      <Table rows={copies.replicas} columns={columns} />
      {type !== 'string' && type !== 'none' && (
        <Quiet>Elements of large collections are stored separately and are not compared here.</Quiet>
      )}
    </Card>
  );
}

function agreementOf({ areEqual, replicas }: Copies): string {
  if (!areEqual) return 'replicas differed; read repair fixes this';
  const haveAnswered = replicas.every(({ state }) => state === 'holds' || state === 'nothing');
  return haveAnswered ? 'all replicas agree' : 'all responding replicas agree';
}

function VersionLine({ version, view: { siblings } }: { version: Version; view: KeyDetails }) {
  const sibling = siblings.length > 1 ? siblings.findIndex(({ sha256 }) => sha256 === version.sha256) : -1;
  return (
    <div class="held" title={`dot ${version.dot}`}>
      {sibling >= 0 && <span class="tag busy">{letterOf(sibling)}</span>}{' '}
      {version.isDeletion ? 'a deletion' : bytesText(version.bytes)}, written {timeText(version.written)}{' '}
      {!version.isDeletion && (
        <code class="quiet" title="SHA-256 prefix">
          {version.sha256.slice(0, 8)}
        </code>
      )}{' '}
      {version.isSuperseded && <span class="tag poor">replaced elsewhere</span>}
    </div>
  );
}
