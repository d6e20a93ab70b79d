/** Shows a key's value with the buttons that change it, and its versions on each replica. */
import { useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import type { TypeForm } from '../../types/view/forms.js';
import type { Copies, KeyDetails, Replica, Version } from '../api-types.js';
import { callApi, useReloadedQuery } from './api-client.js';
import { Card, type Column, countOf, Name, QueryResult, Quiet, Table, timeText } from './components.js';
import { ElementDialog, type ElementTask } from './element-dialog.js';
import { ElementTable, Properties } from './element-table.js';
import { KeyDialog, KeySummary, type KeyTask } from './key-dialog.js';
import { Groups } from './queues-view.js';
import { letterOf, Siblings } from './siblings.js';
import { ValueTree } from './value-tree.js';

const ROLES: Readonly<Record<string, string>> = {
  primary: 'replica',
  receiver: 'incoming replica',
  retiring: 'former replica',
  fallback: 'fallback',
};

const KEY_TASKS: readonly (readonly [KeyTask, string])[] = [
  ['rename', 'Rename'],
  ['expire', 'Set TTL'],
  ['delete', 'Delete key'],
];

interface Props {
  readonly named: NamedKey;
  readonly types: readonly TypeForm[];
  /** Increases whenever the page has changed any key. */
  readonly changes: number;
  /** `key` is the key to show next. */
  changed(key: string): void;
}

export function KeyPanel({ named, types, changes, changed }: Props) {
  const [ownReloads, setReloads] = useState(0);
  const [notice, setNotice] = useState('');
  const [keyTask, setKeyTask] = useState<KeyTask>();
  const [elementTask, setElementTask] = useState<ElementTask>();
  const reloads = ownReloads + changes;
  // The elements reload after the key. Otherwise its version could cover a write that they do not show.
  const view = useReloadedQuery(async () => ({ ...(await callApi('key', named)), reloads }), [], reloads);
  const reload = (): void => {
    setNotice('');
    setReloads((count) => count + 1);
  };
  const close = (): void => {
    setKeyTask(undefined);
    setElementTask(undefined);
  };
  const done = (text: string, key = named.key): void => {
    close();
    setNotice(text);
    changed(key);
  };
  const shown = view.data;
  const form = types.find(({ name }) => name === shown?.type);
  const isWritable = form !== undefined && shown?.readOnly === null;
  const buttons = (
    <div class="choices">
      {isWritable &&
        KEY_TASKS.map(([task, label]) => (
          <button type="button" class={task === 'delete' ? 'danger' : undefined} onClick={() => setKeyTask(task)}>
            {label}
          </button>
        ))}
      <button key="reload" type="button" onClick={reload}>
        Reload
      </button>
    </div>
  );
  const start = isWritable ? (task: Omit<ElementTask, 'form'>) => setElementTask({ ...task, form }) : undefined;
  const dialog = { named, outdated: reload, done, close };
  return (
    <>
      <Card title={<Name of={named.key} />} note={buttons}>
        <div role="status">{notice && <p class="done">{notice}</p>}</div>
        <div aria-busy={view.isLoading}>
          <QueryResult query={view}>
            {(key) => (
              <>
                <KeySummary of={key} />
                {form && key.readOnly !== null && (
                  <Quiet>
                    <span class="tag poor">read-only</span> {key.readOnly}
                  </Quiet>
                )}
                {key.type === 'string' && (
                  <Siblings named={named} view={key} start={start} written={() => done('Your value was saved.')} />
                )}
                {form?.isTree && <ValueTree named={named} type={key.type} reloads={key.reloads} start={start} />}
                {form && key.properties.length > 0 && <Properties of={key.properties} form={form} start={start} />}
                {form && key.type !== 'string' && key.length !== null && (
                  <ElementTable
                    key={key.type}
                    named={named}
                    form={form}
                    length={key.length}
                    reloads={key.reloads}
                    start={start}
                  />
                )}
              </>
            )}
          </QueryResult>
        </div>
      </Card>
      {shown?.type === 'stream' && <Groups of={[{ ...named, length: shown.length ?? 0 }]} />}
      {shown && <Replicas view={shown} />}
      {keyTask && shown && <KeyDialog {...dialog} task={keyTask} shown={shown} />}
      {elementTask && <ElementDialog {...dialog} task={elementTask} />}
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
