/** Keys by their prefix, and beside them the one that is chosen. */
import { useState } from 'preact/hooks';
import type { KeyPage } from '../api-fields.js';
import { escaped, unescaped } from '../readable.js';
import { ask, useAsked } from './ask.js';
import { OneKey } from './one-key.js';
import { Pager, usePages } from './pages.js';
import { Answered, Card, Name, Quiet } from './parts.js';
import { goTo, linkTo, linkToKey, type Place } from './place.js';
import type { ViewProps } from './view-props.js';

const TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'array'];
const PREFIXES_MAX = 12;

export function KeysView({ place, databases }: ViewProps) {
  const db = Number(place.db ?? 0);
  const [searches, setSearches] = useState(0);
  const search = JSON.stringify([db, place.prefix, place.type, searches]);
  return (
    <div class={place.key === undefined ? 'keys' : 'keys chosen'}>
      <Card title="Keys">
        <Search place={place} databases={databases} searched={() => setSearches(searches + 1)} />
        <KeyList key={search} place={place} db={db} />
      </Card>
      {place.key === undefined ? (
        <Quiet>Choose a key to see its value, and what each replica holds.</Quiet>
      ) : (
        <div class="stack">
          <a class="back" href={linkTo({ ...place, key: undefined })}>
            ← Keys
          </a>
          <OneKey key={`${db} ${place.key}`} named={{ db, key: unescaped(place.key) }} />
        </div>
      )}
    </div>
  );
}

function Search({ place, databases, searched }: { place: Place; databases: number; searched: () => void }) {
  const { db = '0', prefix = '', type = '' } = place;
  const [typed, setTyped] = useState({ after: prefix, text: prefix });
  const text = typed.after === prefix ? typed.text : prefix;
  const go = (change: Place): void => {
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
      <select aria-label="type" value={type} onChange={({ currentTarget }) => go({ type: currentTarget.value })}>
        {['', ...TYPES].map((name) => (
          <option value={name}>{name || 'All types'}</option>
        ))}
      </select>
      <button type="submit" class="main">
        Search
      </button>
    </form>
  );
}

function KeyList({ place, db }: { place: Place; db: number }) {
  const pages = usePages();
  const prefix = unescaped(place.prefix ?? '');
  const page = useAsked(
    () => ask('keys', { db, prefix, type: place.type ?? '', cursor: pages.cursor }),
    [pages.cursor],
  );
  // Among many keys a scan may take long to come to the one that somebody has typed.
  const mayBeUnlisted = page.answer?.cursor !== '' && !page.answer?.keys.some(({ key }) => key === prefix);
  return (
    <>
      <Answered asked={page}>
        {({ keys, cursor }) => (
          <>
            <div class="prefixes">
              {longerPrefixes(keys, prefix).map((longer) => (
                <a class="tag" href={linkTo({ ...place, prefix: escaped(longer) })}>
                  <Name of={longer} />
                </a>
              ))}
            </div>
            {keys.length === 0 && (
              <Quiet>{cursor === '' ? 'No keys.' : 'None among the keys looked at so far. Next goes on.'}</Quiet>
            )}
            <ul class="key-list">
              {keys.map(({ key, type }) => (
                <li>
                  <a href={linkToKey({ db, key }, place)} aria-current={escaped(key) === place.key}>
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
      </Answered>
      <Pager pages={pages} next={page.answer?.cursor} />
      {prefix !== '' && mayBeUnlisted && (
        <p>
          <a href={linkToKey({ db, key: prefix }, place)}>
            Open the key <Name of={prefix} />
          </a>
        </p>
      )}
    </>
  );
}

/** Up to the next colon, where several keys have the same. */
function longerPrefixes(keys: KeyPage['keys'], prefix: string): string[] {
  const all = keys.map(({ key }) => key.slice(0, key.indexOf(':', prefix.length) + 1));
  return [...new Set(all.filter((longer, at) => longer !== '' && all.indexOf(longer) < at))].slice(0, PREFIXES_MAX);
}
