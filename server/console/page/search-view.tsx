/** The search indexes: a query box for the selected one, its schema, and each node's part of all indexes. */
import { useState } from 'preact/hooks';
import type { SearchView as NodeSearch, StatusReport } from '../../monitoring/cluster/status-report.js';
import { bytesText, countText } from '../../monitoring/status/format.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { bytesOfText, escaped, unescaped } from '../../types/view/escaping.js';
import type { IndexDetails, IndexField, SearchResults } from '../api-types.js';
import { RESULT_FIELDS_MAX, RESULTS_PER_PAGE } from '../limits.js';
import { callApi, useQuery, useReloadedQuery } from './api-client.js';
import {
  Bar,
  Bytes,
  Card,
  type Column,
  countOf,
  KeyLink,
  Name,
  NodeName,
  QueryResult,
  Quiet,
  Table,
} from './components.js';
import { Pager, usePages } from './pagination.js';
import { goTo, linkTo, type Route } from './route.js';
import type { ViewProps } from './view-props.js';

const POLL_MS = 10_000;
const SORTED_TYPES = ['TAG', 'TEXT', 'NUMERIC'];

const FIELD_COLUMNS: readonly Column<IndexField>[] = [
  { title: 'field', kind: 'bytes', cell: ({ name }) => <Name of={name} /> },
  { title: 'type', cell: ({ type }) => <span class="tag">{type}</span> },
  { title: 'source', kind: 'bytes', cell: ({ identifier }) => <Name of={identifier} /> },
  { title: 'options', kind: 'bytes', cell: ({ options }) => options && <Name of={options} /> },
];

export function SearchView({ route, status, nodes }: ViewProps) {
  const names = useQuery(() => callApi('indexes', {}), [], POLL_MS);
  const index = route.index === undefined ? names.data?.[0] : unescaped(route.index);
  return (
    <>
      <Card title="Indexes">
        <QueryResult query={names}>
          {(all) =>
            all.length === 0 ? (
              <Quiet>No indexes. FT.CREATE defines one.</Quiet>
            ) : (
              <div class="indexes">
                {all.map((name) => (
                  <a href={linkTo({ view: 'search', index: escaped(name) })} aria-current={name === index}>
                    <Name of={name} />
                  </a>
                ))}
              </div>
            )
          }
        </QueryResult>
      </Card>
      {index !== undefined && <Index key={index} index={index} route={{ ...route, index: escaped(index) }} />}
      {status.data && <NodeIndexes status={status.data} nodes={nodes} />}
    </>
  );
}

/** Each count and search reaches all nodes, so they are repeated only when the user searches. */
function Index({ index, route }: { index: string; route: Route }) {
  const [searches, setSearches] = useState(0);
  const details = useReloadedQuery(() => callApi('index', { index }), [], searches);
  const fields = details.data?.fields ?? [];
  const { query, sort, order } = route;
  return (
    <>
      <Card title="Query" note="the syntax of FT.SEARCH, in dialect 2">
        <QueryForm route={route} fields={fields} repeat={() => setSearches(searches + 1)} />
        {details.data && (
          <Results key={JSON.stringify([query, sort, order, searches])} index={index} route={route} fields={fields} />
        )}
      </Card>
      <Card title="Schema" note={details.data && `${countOf(details.data.documents, 'document')} in the cluster`}>
        <QueryResult query={details}>{(data) => <Schema of={data} />}</QueryResult>
      </Card>
    </>
  );
}

function QueryForm({ route, fields, repeat }: { route: Route; fields: readonly IndexField[]; repeat: () => void }) {
  const { query = '', sort = '', order = '' } = route;
  const [typed, setTyped] = useState({ after: query, text: query });
  const text = typed.after === query ? typed.text : query;
  const go = (change: Route): void => {
    goTo({ ...route, query: text, ...change });
    setTyped({ after: text, text });
  };
  return (
    <form
      class="choices query"
      onSubmit={(event) => {
        event.preventDefault();
        if (text === query) repeat();
        go({});
      }}
    >
      <input
        type="search"
        aria-label="query"
        placeholder="Query, such as shoe @colour:{red} @price:[10 50]"
        autocapitalize="none"
        spellcheck={false}
        value={text}
        onInput={({ currentTarget }) => setTyped({ after: query, text: currentTarget.value })}
      />
      <select aria-label="sort by" value={sort} onChange={({ currentTarget }) => go({ sort: currentTarget.value })}>
        <option value="">By relevance</option>
        {fields
          .filter(({ type }) => SORTED_TYPES.includes(type))
          .map(({ name }) => (
            <option value={escaped(name)}>By {escaped(name)}</option>
          ))}
      </select>
      <label class="check">
        <input
          type="checkbox"
          disabled={sort === ''}
          checked={order === 'desc'}
          onChange={({ currentTarget }) => go({ order: currentTarget.checked ? 'desc' : undefined })}
        />
        Descending
      </label>
      <button type="submit" class="main">
        Search
      </button>
    </form>
  );
}

function Results({ index, route, fields }: { index: string; route: Route; fields: readonly IndexField[] }) {
  const pages = usePages();
  const offset = Number(pages.cursor);
  const shown = fields.flatMap(({ name, type }) => (type === 'VECTOR' ? [] : name)).slice(0, RESULT_FIELDS_MAX);
  // The query language has its own escapes, so the text is sent as it is.
  const query = bytesOfText(route.query?.trim() || '*');
  const request = {
    index,
    query,
    fields: shown,
    sortBy: unescaped(route.sort ?? ''),
    order: route.order ?? '',
    offset,
  };
  const results = useQuery(() => callApi('search', request), [request]);
  const columns: Column<SearchResults['rows'][number]>[] = [
    { title: 'key', kind: 'bytes', cell: ({ key }) => <KeyLink to={{ db: 0, key }} /> },
    ...shown.map((name, at): (typeof columns)[number] => ({
      title: escaped(name),
      kind: 'bytes',
      cell: ({ values: { [at]: value } }) => value && <Bytes of={value} />,
    })),
  ];
  const next = offset + RESULTS_PER_PAGE;
  return (
    <div class="results">
      <QueryResult query={results}>
        {({ total, rows }) => (
          <>
            <Quiet>{countOf(total, 'result')}</Quiet>
            {rows.length > 0 && <Table rows={rows} columns={columns} />}
          </>
        )}
      </QueryResult>
      <Pager pages={pages} next={next < (results.data?.total ?? 0) ? String(next) : ''} />
    </div>
  );
}

function Schema({ of: { on, prefixes, fields, failures, lastFailure } }: { of: IndexDetails }) {
  return (
    <div class="schema">
      <p>
        <span class="tag">{on}</span>{' '}
        {prefixes.includes('') ? (
          'All keys'
        ) : (
          <>Keys that begin with {prefixes.map((prefix, at) => [at > 0 && ' or ', <Name of={prefix} />])}</>
        )}
      </p>
      {failures > 0 && (
        <p class="warn">
          {countOf(failures, 'key')} cannot be indexed.{' '}
          {lastFailure && (
            <>
              The last failure on this node was <KeyLink to={{ db: 0, key: lastFailure.key }} />:{' '}
              <Bytes of={lastFailure.reason} />
            </>
          )}
        </p>
      )}
      <Table rows={fields} columns={FIELD_COLUMNS} />
    </div>
  );
}

function NodeIndexes({ status, nodes }: { status: StatusReport; nodes: readonly NodeStatus[] }) {
  const rows = nodes.flatMap(({ id }) => {
    const search = status.views[id]?.search;
    return search === undefined ? [] : { id, ...search };
  });
  if (rows.length === 0) return null;
  const columns: Column<(typeof rows)[number]>[] = [
    { title: 'node', cell: ({ id }) => <NodeName id={id} nodes={nodes} /> },
    { title: 'state', cell: (row) => <State of={row} /> },
    { title: 'documents', kind: 'number', cell: ({ documents }) => countText(documents) },
    { title: 'backlog', kind: 'number', cell: ({ backlog }) => countText(backlog) },
    { title: 'memory', kind: 'number', cell: ({ bytes, bytesMax }) => `${bytesText(bytes)} of ${bytesText(bytesMax)}` },
    { title: '', cell: ({ bytes, bytesMax }) => <Bar part={bytes / bytesMax} /> },
  ];
  return (
    <Card title="Nodes" note="all indexes together; each replica indexes its own copy">
      <Table rows={rows} columns={columns} />
    </Card>
  );
}

function State({ of: { overLimit, building } }: { of: NodeSearch }) {
  if (overLimit > 0) return <span class="tag bad">{overLimit} over the memory limit</span>;
  return building > 0 ? <span class="tag busy">building {building}</span> : <span class="tag good">ready</span>;
}
