/** Adds, edits or deletes an element. After a conflict, it shows the stored element and keeps what the user typed. */
import { useEffect, useState } from 'preact/hooks';
import { bytesText } from '../../monitoring/status/format.js';
import type { TypeForm } from '../../types/view/forms.js';
import type { ElementDetails, Seen } from '../api-types.js';
import { bytesOfDraft, type Draft, draftOf } from '../drafts.js';
import { VALUE_BYTES_MAX } from '../limits.js';
import { callApi } from './api-client.js';
import { Name, Quiet } from './components.js';
import { Conflict, Dialog, isOutdated } from './dialog.js';
import { Inputs, Stored } from './inputs.js';
import type { ChangeProps } from './key-dialog.js';

export interface ElementTask {
  readonly action: 'add' | 'edit' | 'remove';
  readonly form: TypeForm;
  /** The element, or the parent of a new one. */
  readonly seen: Seen;
  /** Where the element is, if its values do not say so. */
  readonly place?: string;
  /** Number of leading inputs that do not apply. */
  readonly skippedInputs?: number;
  /** What the user has typed outside the dialog, and could not save because of a conflict. */
  readonly refused?: readonly Draft[];
}

export type StartTask = (task: Omit<ElementTask, 'form'>) => void;

const WORDS = {
  add: { title: 'Add', button: 'Add', done: 'added' },
  edit: { title: 'Edit', button: 'Save', done: 'saved' },
  remove: { title: 'Delete', button: 'Delete', done: 'deleted' },
};

export function ElementDialog({ named, task, outdated, done, close }: ChangeProps & { task: ElementTask }) {
  const { action, form, place, skippedInputs: skipped = 0, refused } = task;
  const inputs = action === 'edit' || (action === 'remove' && form.edits.length > 0) ? form.edits : form.adds;
  const key = { ...named, type: form.name };
  const [stored, setStored] = useState<ElementDetails>();
  const [failure, setFailure] = useState('');
  const [conflicts, setConflicts] = useState(0);
  const [drafts, setDrafts] = useState<readonly Draft[]>(action === 'add' ? inputs.map((each) => draftOf(each)) : []);
  const read = (): Promise<ElementDetails> => callApi('element', { ...key, id: task.seen.id });
  const showConflict = (now: ElementDetails): void => {
    setStored(now);
    setConflicts((count) => count + 1);
    outdated();
  };
  // The view may show the element truncated.
  const open = (now: ElementDetails): void => {
    const { values, digest } = now;
    if (refused) setDrafts(refused);
    else if (action === 'edit' && values !== null && isComplete(now))
      setDrafts(inputs.map((input, at) => draftOf(input, values[at].bytes)));
    if (refused || values === null || (task.seen.digest !== null && digest !== task.seen.digest)) showConflict(now);
    else setStored(now);
  };
  useEffect(() => {
    if (action !== 'add') read().then(open, (error: Error) => setFailure(error.message));
  }, []);

  const current = conflicts > 0 ? stored : undefined;
  const seen = current ? { id: task.seen.id, version: current.version, digest: current.digest ?? null } : task.seen;
  const isGone = current?.values === null;
  // The inputs of a list or JSON element do not say where it would belong.
  const canRecreate = drafts.length > 0 && place === undefined;
  const recovery = canRecreate && isGone ? recoveryOf(current.type, form, action) : undefined;
  const send = async (): Promise<void> => {
    const values = drafts.map(bytesOfDraft);
    if (recovery === 'create') {
      const first = form.creates.some(({ repeats }) => repeats) ? values : values.slice(0, form.creates.length);
      await callApi('create', { ...key, values: first, ttlSeconds: 0 });
    } else if (action === 'remove') await callApi('remove', { ...key, ...seen });
    else await callApi(recovery ?? action, { ...key, ...seen, values });
    done(`The ${form.element} was ${WORDS[action].done}.`);
  };
  const submit = (): Promise<void> =>
    send().catch(async (error: unknown) => {
      if (!isOutdated(error)) throw error;
      showConflict(await read());
    });
  const isTooLong = action === 'edit' && stored !== undefined && !isComplete(stored);
  const isReady = action === 'remove' ? stored !== undefined : drafts.length > 0 && !isTooLong;
  const usual = WORDS[action].button + (conflicts > 0 && !isGone ? ' anyway' : '');
  const lastText = inputs.findLastIndex(({ kind }) => kind !== 'choice');
  return (
    <Dialog
      title={
        <>
          {WORDS[action].title} {form.element} {action === 'add' ? 'to' : 'of'} <Name of={named.key} />
        </>
      }
      action={recovery === undefined ? usual : { create: 'Create the key again', add: 'Add it again' }[recovery]}
      isDangerous={action === 'remove'}
      isDisabled={!isReady || (isGone && recovery === undefined)}
      submit={submit}
      close={close}
    >
      {place !== undefined && <p class="written quiet">{place}</p>}
      {action !== 'add' &&
        stored === undefined &&
        (failure ? <p class="fault">{failure}</p> : <Quiet>Loading …</Quiet>)}
      {drafts.length > 0 && (
        <Inputs
          inputs={inputs}
          drafts={drafts}
          skipped={skipped}
          focused={action === 'add' ? skipped : lastText}
          change={setDrafts}
        />
      )}
      {action === 'remove' && conflicts === 0 && stored?.values && (
        <Stored inputs={inputs} values={stored.values} skipped={skipped} />
      )}
      {current && (
        <Conflict key={conflicts}>
          <p>
            <b>{conflictText(current, task)}</b> Nothing was written.{current.values && ' Now:'}
          </p>
          {current.values && (
            <Stored inputs={inputs} values={current.values} skipped={action === 'add' ? 1 : skipped} />
          )}
        </Conflict>
      )}
      {isTooLong && <Quiet>Values of over {bytesText(VALUE_BYTES_MAX)} cannot be edited here.</Quiet>}
    </Dialog>
  );
}

function isComplete({ values }: ElementDetails): boolean {
  return values?.every(({ bytes, length }) => bytes.length === length) ?? true;
}

/** The request that stores what the user typed, now that the element or its key is gone. */
function recoveryOf(typeNow: string, form: TypeForm, action: ElementTask['action']): 'create' | 'add' | undefined {
  if (typeNow === 'none') return 'create';
  return typeNow === form.name && action === 'edit' ? 'add' : undefined;
}

function conflictText({ type, values }: ElementDetails, { form, place }: ElementTask): string {
  if (type === 'none') return 'The key was deleted or has expired since it was shown.';
  if (type !== form.name) return `The key was replaced by one of type ${type} since it was shown.`;
  if (values === null) return `This ${form.element} was deleted since it was shown.`;
  if (place !== undefined) return `The key has changed since it was shown, so check what is at ${place}.`;
  return `This ${form.element} has changed since it was shown.`;
}
