/** The key browser: a search by pattern and type next to the selected key's details. */
import { useState } from 'preact/hooks';
import { escaped, patternBytes, patternOfPrefix, unescaped } from '../../types/view/escaping.js';
import type { TypeForm } from '../../types/view/forms.js';
import type { KeyPage } from '../api-types.js';
import { callApi, useQuery, useReloadedQuery } from './api-client.js';
import { Card, Name, QueryResult, Quiet } from './components.js';
import { CreateDialog } from './create-dialog.js';
import { KeyPanel } from './key-panel.js';
import { Pager, usePages } from './pagination.js';
import { type KeySearch, PatternDeleteDialog } from './pattern-delete-dialog.js';
import { goTo, linkTo, linkToKey, type Route } from './route.js';
import type { ViewProps } from './view-props.js';

const PREFIXES_MAX = 12;
/** Pause between the requests of a search for siblings, which leaves the nodes time for clients. */
const SEARCH_PAUSE_MS = 500;

export function KeysView({ route: given, databases }: ViewProps) {
  // Links from earlier releases have a prefix.
  const { prefix, ...rest } = given;
  const route: Route = prefix ? { pattern: patternOfPrefix(unescaped(prefix)), ...rest } : rest;
  const db = Number(route.db ?? 0);
  const types = useQuery(() => callApi('types', {}), []).data ?? [];
  const [searches, setSearches] = useState(0);
  const [changes, setChanges] = useState(0);
  const [dialog, setDialog] = useState<'create' | KeySearch>();
  const search = JSON.stringify([db, route.pattern, route.type, searches]);
  const close = (): void => setDialog(undefined);
  const changed = (key?: string): void => {
    setChanges((count) => count + 1);
    if (key !== undefined) location.hash = linkToKey({ db, key }, route);
  };
  const newKey = (
    <button type="button" disabled={types.length === 0} onClick={() => setDialog('create')}>
      New key
    </button>
  );
  return (
    <div class={route.key === undefined ? 'keys' : 'keys chosen'}>
      <Card title="Keys" note={newKey}>
        <Search
          route={route}
          databases={databases}
          types={types}
          searched={() => setSearches(searches + 1)}
          deleteMatches={setDialog}
        />
        <KeyList key={search} route={route} db={db} changes={changes} />
      </Card>
      {route.key === undefined ? (
        <Quiet>Choose a key to see or change its value, and to see what each replica holds.</Quiet>
      ) : (
        <div class="stack">
          <a class="back" href={linkTo({ ...route, key: undefined })}>
            ← Keys
          </a>
          <KeyPanel
            key={`${db} ${route.key}`}
            named={{ db, key: unescaped(route.key) }}
            types={types}
            changes={changes}
            changed={changed}
          />
        </div>
      )}
      {dialog === 'create' && <CreateDialog db={db} types={types} type={route.type} created={changed} close={close} />}
      {typeof dialog === 'object' && <PatternDeleteDialog search={dialog} changed={changed} close={close} />}
    </div>
  );
}

interface SearchProps {
  readonly route: Route;
  readonly databases: number;
  readonly types: readonly TypeForm[];
  searched(): void;
  deleteMatches(search: KeySearch): void;
}

function Search({ route, databases, types, searched, deleteMatches }: SearchProps) {
  const { db = '0', pattern = '', type = '' } = route;
  const [typed, setTyped] = useState({ after: pattern, text: pattern });
  const text = typed.after === pattern ? typed.text : pattern;
  const go = (change: Route): void => {
    goTo({ view: 'keys', db, pattern: text, type, ...change });
    setTyped({ after: text, text });
  };
  return (
    <form
      class="choices"
      onSubmit={(event) => {
        event.preventDefault();
        if (text === pattern) searched();
        go({});
      }}
    >
      <input
        type="search"
        aria-label="pattern"
        placeholder="Pattern, such as cart:* or *:2027-??"
        autocapitalize="none"
        value={text}
        onInput={({ currentTarget }) => setTyped({ after: pattern, text: currentTarget.value })}
      />
      <select aria-label="database" value={db} onChange={({ currentTarget }) => go({ db: currentTarget.value })}>
        {Array.from({ length: databases }, (_, number) => (
          <option value={number}>db {number}</option>
        ))}
      </select>
      <select
        aria-label="type"
        disabled={type === 'siblings'}
        value={type === 'siblings' ? 'string' : type}
        onChange={({ currentTarget }) => go({ type: currentTarget.value })}
      >
        {[{ name: '', title: 'All types' }, ...types].map(({ name, title }) => (
          <option value={name}>{title}</option>
        ))}
      </select>
      <button type="submit" class="main">
        Search
      </button>
      <label class="check">
        <input
          type="checkbox"
          checked={type === 'siblings'}
          onChange={({ currentTarget }) => go({ type: currentTarget.checked ? 'siblings' : '' })}
        />
        Only keys with siblings
      </label>
      <button
        type="button"
        class="danger"
        disabled={type === 'siblings'}
        onClick={() => {
          // The pattern in the box counts, even if the user has not searched for it yet.
          go({});
          deleteMatches({ db: Number(db), pattern: text || '*', type });
        }}
      >
        Delete matching
      </button>
    </form>
  );
}

function KeyList({ route, db, changes }: { route: Route; db: number; changes: number }) {
  const pages = usePages();
  const pattern = patternBytes(route.pattern || '*');
  const [literal = '', wildcards] = /^((?:[^\\*?[]|\\.)*)(.*)$/s.exec(pattern)?.slice(1) ?? [];
  const prefix = literal.replaceAll(/\\(.)/gs, '$1');
  const findsSiblings = route.type === 'siblings';
  const page = useReloadedQuery<KeyPage>(
    (empty) => callApi('keys', { db, pattern, type: route.type ?? '', cursor: empty?.cursor ?? pages.cursor }),
    [pages.cursor],
    changes,
    // Siblings are rare, so the search continues past empty pages.
    (last) => (findsSiblings && last?.keys.length === 0 && last.cursor !== '' ? SEARCH_PAUSE_MS : undefined),
  );
  const none = findsSiblings ? `No ${pages.number > 1 ? 'more ' : ''}keys with siblings.` : 'No keys.';
  const noneYet = findsSiblings ? 'None yet. Still searching …' : 'No matches yet. Click Next to continue scanning.';
  // In a large keyspace, a scan may take long to reach the exact key that the user typed, so offer a direct link.
  const mayBeUnlisted = page.data?.cursor !== '' && !page.data?.keys.some(({ key }) => key === prefix);
  const tabStop = (page.data?.keys.find(({ key }) => escaped(key) === route.key) ?? page.data?.keys[0])?.key;
  return (
    <>
      <QueryResult query={page}>
        {({ keys, cursor }) => (
          <>
            <div class="prefixes">
              {longerPrefixes(wildcards === '*' ? keys : [], prefix).map((longer) => (
                <a class="tag" href={linkTo({ ...route, pattern: patternOfPrefix(longer) })}>
                  <Name of={longer} />
                </a>
              ))}
            </div>
            {keys.length === 0 && <Quiet>{cursor === '' ? none : noneYet}</Quiet>}
            <ul class="key-list" onKeyDown={followArrows}>
              {keys.map(({ key, type }) => (
                <li>
                  <a
                    href={linkToKey({ db, key }, route)}
                    aria-current={escaped(key) === route.key}
                    tabIndex={key === tabStop ? 0 : -1}
                  >
                    <span>
                      <Name of={key} />
                    </span>
                    <span class="tag">{type}</span>
                  </a>
                </li>
              ))}
            </ul>
          </>
        )}
      </QueryResult>
      <Pager pages={pages} next={page.data?.cursor} />
      {wildcards === '' && (
        <p>
          <a href={linkTo({ ...route, pattern: patternOfPrefix(prefix) })}>
            Find the keys that begin with <Name of={prefix} />
          </a>
        </p>
      )}
      {prefix !== '' && wildcards?.length < 2 && mayBeUnlisted && (
        <p>
          <a href={linkToKey({ db, key: prefix }, route)}>
            Open the key <Name of={prefix} />
          </a>
        </p>
      )}
    </>
  );
}

/** The list is one tab stop, so that the selected key's buttons are near. */
function followArrows(event: KeyboardEvent): void {
  const item = event.target instanceof Element ? event.target.closest('li') : null;
  const next = { ArrowDown: item?.nextElementSibling, ArrowUp: item?.previousElementSibling }[event.key];
  if (!next) return;
  event.preventDefault();
  next.querySelector('a')?.focus();
}

/** Suggests longer prefixes, up to the next colon, that at least two keys share. */
function longerPrefixes(keys: KeyPage['keys'], prefix: string): string[] {
  const all = keys.map(({ key }) => key.slice(0, key.indexOf(':', prefix.length) + 1));
  return [...new Set(all.filter((longer, at) => longer !== '' && all.indexOf(longer) < at))].slice(0, PREFIXES_MAX);
}
