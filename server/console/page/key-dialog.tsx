/** Renames a key, sets its TTL or deletes it. */
import { useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import { escaped, unescaped } from '../../types/view/escaping.js';
import type { KeyDetails } from '../api-types.js';
import { callApi } from './api-client.js';
import { countOf, Name, Quiet, spanText } from './components.js';
import { Conflict, Dialog, isOutdated } from './dialog.js';
import { NameInput, Stored, secondsOf, TtlInput, ttlOf } from './inputs.js';

export type KeyTask = 'rename' | 'expire' | 'delete';

export interface ChangeProps {
  readonly named: NamedKey;
  /** Called when the view behind the dialog is known to be outdated. */
  outdated(): void;
  /** `key` is the key's new name. */
  done(notice: string, key?: string): void;
  close(): void;
}

const TITLES = { rename: 'Rename', expire: 'Set the TTL of', delete: 'Delete' };

export function KeyDialog({
  named,
  task,
  shown,
  outdated,
  done,
  close,
}: ChangeProps & { task: KeyTask; shown: KeyDetails }) {
  const [view, setView] = useState(shown);
  const [conflicts, setConflicts] = useState(0);
  const [ignoresChanges, setIgnoresChanges] = useState(false);
  const [name, setName] = useState(escaped(named.key));
  const [ttl, setTtl] = useState(ttlOf(shown.ttlMs));
  const send = async (): Promise<void> => {
    const seen = { ...named, type: view.type, version: ignoresChanges ? null : view.version };
    if (task === 'rename') {
      if (unescaped(name) !== named.key) await callApi('rename', { ...seen, name: unescaped(name) });
      done('', unescaped(name));
    } else if (task === 'expire') {
      await callApi('expire', { ...seen, ttlSeconds: secondsOf(ttl) });
      done(ttl.amount === '' ? 'The key no longer expires.' : 'The TTL was set.');
    } else {
      await callApi('delete', seen);
      done('The key was deleted.');
    }
  };
  const submit = (): Promise<void> =>
    send().catch(async (error: unknown) => {
      if (!isOutdated(error)) throw error;
      setView(await callApi('key', named));
      setConflicts(conflicts + 1);
      outdated();
    });
  const exists = view.type !== 'none' && view.version !== null;
  const ttlAction = ttl.amount === '' && view.ttlMs !== null ? 'Remove TTL' : 'Save';
  const action = { rename: 'Rename', expire: ttlAction, delete: 'Delete' }[task];
  return (
    <Dialog
      title={
        <>
          {TITLES[task]} <Name of={named.key} />
        </>
      }
      action={conflicts === 0 ? action : `${action} anyway`}
      isDangerous={task === 'delete'}
      isDisabled={!exists}
      submit={submit}
      close={close}
    >
      {conflicts === 0 && <KeySummary of={view} />}
      {task === 'rename' && <NameInput label="New name" text={name} change={setName} />}
      {task === 'expire' && <TtlInput ttl={ttl} change={setTtl} />}
      {task === 'delete' && <p>This cannot be undone.</p>}
      {conflicts > 0 && (
        <Conflict key={conflicts}>
          <p>
            <b>The key has changed {conflicts > 1 ? 'again' : 'since it was shown'}.</b> Nothing was written. Now:
          </p>
          <KeySummary of={view} />
          {view.siblings.length > 0 && <Stored inputs={[{ name: 'value', kind: 'text' }]} values={view.siblings} />}
        </Conflict>
      )}
      {conflicts > 0 && exists && (
        <label class="check">
          <input
            type="checkbox"
            checked={ignoresChanges}
            onChange={({ currentTarget }) => setIgnoresChanges(currentTarget.checked)}
          />
          Proceed even if the key changes again
        </label>
      )}
    </Dialog>
  );
}

export function KeySummary({ of: { type, length, ttlMs } }: { of: KeyDetails }) {
  if (type === 'none') return <Quiet>There is no such key.</Quiet>;
  const size = length === null ? [] : [type === 'string' ? bytesText(length) : countOf(length, 'element')];
  return (
    <p class="quiet">
      <span class="tag">{type}</span>{' '}
      {[...size, ttlMs === null ? 'no TTL' : `expires in ${spanText(ttlMs / 1000)}`].join(' · ')}
    </p>
  );
}
