/** Counts the keys that match a search, and then deletes those of them that have not changed. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { countText } from '../../monitoring/status/format.js';
import { patternBytes } from '../../types/view/escaping.js';
import type { Matches } from '../api-types.js';
import { DELETE_BATCH_BYTES, DELETE_BATCH_MAX, MATCHES_MAX } from '../limits.js';
import { callApi } from './api-client.js';
import { Bar, countOf, Name, Quiet } from './components.js';
import { Dialog } from './dialog.js';

const EXAMPLES_MAX = 8;

export interface KeySearch {
  readonly db: number;
  /** Escaped text. */
  readonly pattern: string;
  readonly type: string;
}

interface Props {
  readonly search: KeySearch;
  changed(): void;
  close(): void;
}

interface Count {
  readonly found: number;
  readonly denied: number;
  /** Set when counting has ended. */
  readonly keys?: Matches['keys'];
  readonly isPartial?: boolean;
  readonly failure?: string;
}

export function PatternDeleteDialog({ search, changed, close }: Props) {
  const { db, pattern, type } = search;
  const [count, setCount] = useState<Count>({ found: 0, denied: 0 });
  const [progress, setProgress] = useState<{ readonly sent: number; readonly deleted: number }>();
  const { current: closed } = useRef(new AbortController());
  useEffect(() => {
    countKeys(search, closed.signal, setCount).catch(({ message }: Error) =>
      setCount({ found: 0, denied: 0, failure: message }),
    );
    return () => closed.abort();
  }, []);
  const { keys, found, denied } = count;
  const submit = async (): Promise<void> => {
    let { sent, deleted } = progress ?? { sent: 0, deleted: 0 };
    try {
      while (keys !== undefined && sent < found && !closed.signal.aborted) {
        setProgress({ sent, deleted });
        const batch = batchAt(keys, sent);
        deleted += (await callApi('deleteMatches', { db, keys: batch })).deleted;
        sent += batch.length;
      }
    } finally {
      setProgress({ sent, deleted });
      changed();
    }
  };
  const hasEnded = keys !== undefined && (progress?.sent ?? 0) === found;
  const kept = progress === undefined ? 0 : progress.sent - progress.deleted;
  return (
    <Dialog
      title={
        <>
          Delete the {type} keys that match <bdi class="written">{pattern}</bdi> in db {db}
        </>
      }
      action={keys === undefined || hasEnded ? undefined : `Delete ${countOf(found - (progress?.sent ?? 0), 'key')}`}
      closeLabel={hasEnded || count.failure ? 'Close' : progress && 'Stop'}
      isDangerous={true}
      submit={submit}
      close={close}
    >
      <div role="status">
        {count.failure && <p class="notice fault">{count.failure}</p>}
        {keys === undefined && !count.failure && <p>Counting … {countOf(found, 'key')} so far.</p>}
        {keys !== undefined && progress === undefined && <Found keys={keys} denied={denied} />}
        {progress !== undefined && (
          <p>
            <b>
              {countText(progress.deleted)} of {countOf(found, 'key')} deleted.
            </b>{' '}
            {!hasEnded && <Bar part={progress.sent / found} />}
          </p>
        )}
        {kept > 0 && <p class="notice poor">Skipped {countOf(kept, 'key')} that changed after the count.</p>}
        {count.isPartial && (
          <p class="notice poor">The count has stopped at its limit. Repeat this for the other keys.</p>
        )}
      </div>
    </Dialog>
  );
}

function Found({ keys, denied }: { keys: Matches['keys']; denied: number }) {
  return (
    <>
      <p>
        <b>{keys.length === 0 ? 'There are no keys to delete.' : `Found ${countOf(keys.length, 'key')} to delete.`}</b>
      </p>
      {denied > 0 && <p class="notice poor">Your user may not delete {countOf(denied, 'matching key')}.</p>}
      {keys.length > 0 && (
        <>
          <ul class="examples">
            {keys.slice(0, EXAMPLES_MAX).map(({ key }) => (
              <li>
                <Name of={key} />
              </li>
            ))}
            {keys.length > EXAMPLES_MAX && <li class="quiet">and {countText(keys.length - EXAMPLES_MAX)} more</li>}
          </ul>
          <Quiet>This cannot be undone. Keys that are created or changed after this count are kept.</Quiet>
        </>
      )}
    </>
  );
}

async function countKeys(search: KeySearch, signal: AbortSignal, report: (count: Count) => void): Promise<void> {
  // A scan can return a key twice.
  const versions = new Map<string, string>();
  let [cursor, denied] = ['', 0];
  do {
    const step = await callApi('matches', { ...search, pattern: patternBytes(search.pattern), cursor });
    for (const { key, version } of step.keys) versions.set(key, version);
    [cursor, denied] = [step.cursor, denied + step.denied];
    report({ found: versions.size, denied });
  } while (cursor !== '' && versions.size < MATCHES_MAX && !signal.aborted);
  // In order of name, few batches mix keyspaces.
  const keys = [...versions].map(([key, version]) => ({ key, version })).sort((a, b) => (a.key < b.key ? -1 : 1));
  report({ found: keys.length, denied, keys, isPartial: cursor !== '' });
}

function batchAt(keys: Matches['keys'], first: number): Matches['keys'] {
  let bytes = 0;
  return keys.slice(first, first + DELETE_BATCH_MAX).filter(({ key, version }, at) => {
    bytes += key.length + version.length;
    return at === 0 || bytes <= DELETE_BATCH_BYTES;
  });
}
