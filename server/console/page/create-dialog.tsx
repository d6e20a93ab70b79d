import { useState } from 'preact/hooks';
import { unescaped } from '../../types/view/escaping.js';
import type { TypeForm } from '../../types/view/forms.js';
import { bytesOfDraft, type Draft, draftOf } from '../drafts.js';
import { callApi } from './api-client.js';
import { Dialog } from './dialog.js';
import { Inputs, NameInput, secondsOf, TtlInput, ttlOf } from './inputs.js';

interface Props {
  readonly db: number;
  readonly types: readonly TypeForm[];
  /** The type to offer first. */
  readonly type: string | undefined;
  created(key: string): void;
  close(): void;
}

export function CreateDialog({ db, types, type: offered, created, close }: Props) {
  const [name, setName] = useState('');
  const [chosen, setChosen] = useState(offered);
  const [ttl, setTtl] = useState(ttlOf(null));
  const [draftsByType, setDrafts] = useState<Readonly<Record<string, readonly Draft[]>>>({});
  const { name: type, creates } = types.find((each) => each.name === chosen) ?? types[0];
  const drafts = draftsByType[type] ?? creates.map((input) => draftOf(input));
  const submit = async (): Promise<void> => {
    const key = unescaped(name);
    await callApi('create', { db, key, type, values: drafts.map(bytesOfDraft), ttlSeconds: secondsOf(ttl) });
    close();
    created(key);
  };
  return (
    <Dialog title={`New key in db ${db}`} action="Create" submit={submit} close={close}>
      <NameInput label="Key" text={name} change={setName} />
      <div class="input">
        <span class="quiet">Type</span>
        <select aria-label="Type" value={type} onChange={({ currentTarget }) => setChosen(currentTarget.value)}>
          {types.map((each) => (
            <option value={each.name}>{each.title}</option>
          ))}
        </select>
      </div>
      <Inputs inputs={creates} drafts={drafts} change={(changed) => setDrafts({ ...draftsByType, [type]: changed })} />
      <TtlInput ttl={ttl} change={setTtl} />
    </Dialog>
  );
}
