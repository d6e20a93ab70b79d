/** Shows a collection's elements, a page at a time. */
import { useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { escaped } from '../../types/view/escaping.js';
import type { TypeForm } from '../../types/view/forms.js';
import { QUOTED_BYTES_MAX } from '../../types/view/limits.js';
import type { ElementPage, KeyDetails } from '../api-types.js';
import { AUTOLOAD_ELEMENTS_MAX } from '../limits.js';
import { callApi, useReloadedQuery } from './api-client.js';
import { Bytes, type Column, QueryResult, Quiet, Table } from './components.js';
import type { StartTask } from './element-dialog.js';
import { IconButton } from './icon-button.js';
import { Pager, usePages } from './pagination.js';

interface Props {
  readonly named: NamedKey;
  readonly form: TypeForm;
  readonly length: number;
  readonly reloads: number;
  /** Undefined if the key is read-only. */
  readonly start: StartTask | undefined;
}

export function ElementTable(props: Props) {
  const { form, length, start } = props;
  const [isWanted, setWanted] = useState(length <= AUTOLOAD_ELEMENTS_MAX);
  return (
    <>
      {isWanted ? (
        <Pages {...props} />
      ) : (
        <Quiet>This key is large. Showing a page may require reading all of it, which can delay clients.</Quiet>
      )}
      <div class="choices below">
        <AddButton form={form} start={start} />
        {!isWanted && (
          <button type="button" onClick={() => setWanted(true)}>
            Show its elements
          </button>
        )}
      </div>
    </>
  );
}

/** Takes the place of the elements if a type cannot list them. */
export function Properties({ of, form, start }: { of: KeyDetails['properties'] } & Pick<Props, 'form' | 'start'>) {
  const columns = ['property', 'value'].map(
    (title, at): Column<readonly string[]> => ({ title, cell: (row) => row[at] }),
  );
  return (
    <>
      <Table rows={of} columns={columns} />
      <div class="choices below">
        <AddButton form={form} start={start} />
      </div>
    </>
  );
}

function AddButton({ form, start }: Pick<Props, 'form' | 'start'>) {
  if (start === undefined || form.adds.length === 0) return null;
  return (
    <button type="button" onClick={() => start({ action: 'add', seen: { id: '', version: null, digest: null } })}>
      Add {form.element}
    </button>
  );
}

function Pages({ named, form, reloads, start }: Props) {
  const pages = usePages();
  const { cursor } = pages;
  const page = useReloadedQuery(() => callApi('elements', { ...named, type: form.name, cursor }), [cursor], reloads);
  const columnsOf = (data: ElementPage): Column<number>[] => {
    const columns = data.columns.map(
      (title, at): Column<number> => ({
        title,
        kind: ['index', 'rank', 'score', 'id'].includes(title) ? 'number' : 'bytes',
        cell: (row) => <Bytes of={data.rows[row][at]} />,
      }),
    );
    if (start === undefined) return columns;
    return [...columns, { title: '', kind: 'buttons', cell: (row) => <Actions {...{ form, data, row, start }} /> }];
  };
  return (
    <>
      <div aria-busy={page.isLoading}>
        <QueryResult query={page}>
          {(data) => <Table rows={[...data.rows.keys()]} columns={columnsOf(data)} empty="Nothing on this page." />}
        </QueryResult>
      </div>
      <Pager pages={pages} next={page.data?.cursor} />
    </>
  );
}

function Actions({ form, data, row, start }: { form: TypeForm; data: ElementPage; row: number; start: StartTask }) {
  const element = data.elements[row];
  if (element === null) return null;
  const name = escaped(element.id.slice(0, QUOTED_BYTES_MAX));
  const task = { seen: { ...element, version: data.version }, place: form.position && `${form.position} ${name}` };
  return (
    <span class="actions">
      {form.edits.length > 0 && (
        <IconButton icon="edit" label={`Edit ${name}`} press={() => start({ ...task, action: 'edit' })} />
      )}
      <IconButton icon="remove" label={`Delete ${name}`} press={() => start({ ...task, action: 'remove' })} />
    </span>
  );
}
