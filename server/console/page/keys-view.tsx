/** The key browser: a prefix search next to the selected key's details. */
import { useState } from 'preact/hooks';
import type { KeyPage } from '../api-types.js';
import { escaped, unescaped } from '../escaping.js';
import { callApi, useQuery } from './api-client.js';
import { Card, Name, QueryResult, Quiet } from './components.js';
import { KeyPanel } from './key-panel.js';
import { Pager, usePages } from './pagination.js';
import { goTo, linkTo, linkToKey, type Route } from './route.js';
import type { ViewProps } from './view-props.js';

const TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'array', 'ReJSON-RL'];
const PREFIXES_MAX = 12;
/** Pause between the requests of a search for siblings, which leaves the nodes time for clients. */
const SEARCH_PAUSE_MS = 500;

export function KeysView({ route, databases }: ViewProps) {
  const db = Number(route.db ?? 0);
  const [searches, setSearches] = useState(0);
  const search = JSON.stringify([db, route.prefix, route.type, searches]);
  return (
    <div class={route.key === undefined ? 'keys' : 'keys chosen'}>
      <Card title="Keys">
        <Search route={route} databases={databases} searched={() => setSearches(searches + 1)} />
        <KeyList key={search} route={route} db={db} />
      </Card>
      {route.key === undefined ? (
        <Quiet>Choose a key to see its value, and what each replica holds.</Quiet>
      ) : (
        <div class="stack">
          <a class="back" href={linkTo({ ...route, key: undefined })}>
            ← Keys
          </a>
          <KeyPanel key={`${db} ${route.key}`} named={{ db, key: unescaped(route.key) }} />
        </div>
      )}
    </div>
  );
}

function Search({ route, databases, searched }: { route: Route; databases: number; searched: () => void }) {
  const { db = '0', prefix = '', type = '' } = route;
  const [typed, setTyped] = useState({ after: prefix, text: prefix });
  const text = typed.after === prefix ? typed.text : prefix;
  const go = (change: Route): void => {
    goTo({ view: 'keys', db, prefix: text, type, ...change });
    setTyped({ after: text, text });
  };
  return (
    <form
      class="choices"
      onSubmit={(event) => {
        event.preventDefault();
        if (text === prefix) searched();
        go({});
      }}
    >
      <input
        type="search"
        aria-label="prefix"
        placeholder="Prefix, such as cart:"
        autocapitalize="none"
        value={text}
        onInput={({ currentTarget }) => setTyped({ after: prefix, text: currentTarget.value })}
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
        {['', ...TYPES].map((name) => (
          <option value={name}>{name || 'All types'}</option>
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
    </form>
  );
}

function KeyList({ route, db }: { route: Route; db: number }) {
  const pages = usePages();
  const prefix = unescaped(route.prefix ?? '');
  const findsSiblings = route.type === 'siblings';
  const page = useQuery<KeyPage>(
    (empty) => callApi('keys', { db, prefix, type: route.type ?? '', cursor: empty?.cursor ?? pages.cursor }),
    [pages.cursor],
    // Siblings are rare, so the search continues past empty pages.
    (last) => (findsSiblings && last?.keys.length === 0 && last.cursor !== '' ? SEARCH_PAUSE_MS : undefined),
  );
  const none = findsSiblings ? `No ${pages.number > 1 ? 'more ' : ''}keys with siblings.` : 'No keys.';
  const noneYet = findsSiblings ? 'None yet. Still searching …' : 'No matches yet. Click Next to continue scanning.';
  // In a large keyspace, a scan may take long to reach the exact key that the user typed, so offer a direct link.
  const mayBeUnlisted = page.data?.cursor !== '' && !page.data?.keys.some(({ key }) => key === prefix);
  return (
    <>
      <QueryResult query={page}>
        {({ keys, cursor }) => (
          <>
            <div class="prefixes">
              {longerPrefixes(keys, prefix).map((longer) => (
                <a class="tag" href={linkTo({ ...route, prefix: escaped(longer) })}>
                  <Name of={longer} />
                </a>
              ))}
            </div>
            {keys.length === 0 && <Quiet>{cursor === '' ? none : noneYet}</Quiet>}
            <ul class="key-list">
              {keys.map(({ key, type }) => (
                <li>
                  <a href={linkToKey({ db, key }, route)} aria-current={escaped(key) === route.key}>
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
      {prefix !== '' && mayBeUnlisted && (
        <p>
          <a href={linkToKey({ db, key: prefix }, route)}>
            Open the key <Name of={prefix} />
          </a>
        </p>
      )}
    </>
  );
}

/** Suggests longer prefixes, up to the next colon, that at least two keys share. */
function longerPrefixes(keys: KeyPage['keys'], prefix: string): string[] {
  const all = keys.map(({ key }) => key.slice(0, key.indexOf(':', prefix.length) + 1));
  return [...new Set(all.filter((longer, at) => longer !== '' && all.indexOf(longer) < at))].slice(0, PREFIXES_MAX);
}
