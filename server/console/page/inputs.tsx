/** The inputs of the forms that change data. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { bytesText } from '../../monitoring/status/format.js';
import { escapedLines, plainText } from '../../types/view/escaping.js';
import type { Excerpt, Input } from '../../types/view/forms.js';
import { bytesOfDraft, type Draft, draftOf, inputAt } from '../drafts.js';

const TTL_UNITS = { seconds: 1, minutes: 60, hours: 3600, days: 86_400 };

interface Props {
  readonly inputs: readonly Input[];
  readonly drafts: readonly Draft[];
  /** Number of leading inputs that do not apply. */
  readonly skipped?: number;
  /** The input that takes the focus when the inputs appear. */
  readonly focused?: number;
  change(drafts: readonly Draft[]): void;
}

export function Inputs({ inputs, drafts, skipped = 0, focused, change }: Props) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (focused !== undefined) box.current?.querySelectorAll<HTMLElement>('.control')[focused - skipped]?.focus();
  }, [focused, skipped]);
  const repeated = inputs.filter(({ repeats }) => repeats);
  return (
    <div class="inputs" ref={box}>
      {drafts.map(
        (draft, at) =>
          at >= skipped && (
            <Control
              input={inputAt(inputs, at)}
              label={labelAt(inputs, at)}
              draft={draft}
              change={(changed) => change(drafts.with(at, changed))}
            />
          ),
      )}
      {repeated.length > 0 && (
        <div class="choices">
          <button type="button" onClick={() => change([...drafts, ...repeated.map((input) => draftOf(input))])}>
            Another {repeated[0].name}
          </button>
          {drafts.length > inputs.length && (
            <button type="button" onClick={() => change(drafts.slice(0, -repeated.length))}>
              Remove the last {repeated[0].name}
            </button>
          )}
        </div>
      )}
    </div>
  );
}

function Control(props: { input: Input; label: string; draft: Draft; change: (draft: Draft) => void }) {
  const { input, label, draft, change } = props;
  const common = {
    class: 'control',
    'aria-label': label,
    value: draft.text,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      change({ ...draft, text: currentTarget.value }),
  };
  const typed = { ...common, spellcheck: false, autocapitalize: 'none', autocomplete: 'off' } as const;
  const rows = Math.max(input.repeats ? 2 : 4, Math.min(14, draft.text.split('\n', 14).length));
  return (
    <div class="input">
      <span class="quiet">{label}</span>
      {input.kind === 'line' && <input {...typed} />}
      {(input.kind === 'text' || input.kind === 'json') && <textarea {...typed} rows={rows} />}
      {input.kind === 'choice' && (
        <select {...common}>
          {input.choices?.map((choice) => (
            <option value={choice}>{choice}</option>
          ))}
        </select>
      )}
      {input.kind === 'text' && <EscapesSwitch draft={draft} change={change} />}
    </div>
  );
}

function EscapesSwitch({ draft, change }: { draft: Draft; change: (draft: Draft) => void }) {
  const toggle = (box: HTMLInputElement): void => {
    const bytes = bytesOfDraft(draft);
    const text = draft.hasEscapes ? plainText(bytes) : escapedLines(bytes);
    if (text !== undefined) change({ text, hasEscapes: !draft.hasEscapes });
    else {
      box.checked = true;
      box.setCustomValidity('Some of these bytes can be written only as escapes.');
      box.reportValidity();
      box.setCustomValidity('');
    }
  };
  return (
    <label class="check note">
      <input type="checkbox" checked={draft.hasEscapes} onChange={({ currentTarget }) => toggle(currentTarget)} />
      Escapes, such as \r, \x00 and \\
    </label>
  );
}

/** Shows stored values as the inputs would. */
export function Stored(props: { inputs: readonly Input[]; values: readonly Excerpt[]; skipped?: number }) {
  const { inputs, values, skipped = 0 } = props;
  return (
    <dl class="stored">
      {values.map(({ bytes, length }, at) => {
        const input = inputAt(inputs, at);
        const { text } = draftOf(input, bytes);
        return (
          at >= skipped && (
            <>
              <dt class="quiet">{labelAt(inputs, at)}</dt>
              <dd class="written">
                {text}
                {bytes.length < length && <span class="quiet"> … {bytesText(length)}</span>}
              </dd>
            </>
          )
        );
      })}
    </dl>
  );
}

function labelAt(inputs: readonly Input[], index: number): string {
  const { name } = inputAt(inputs, index);
  const groupSize = Math.max(1, inputs.filter(({ repeats }) => repeats).length);
  const number = index < inputs.length ? '' : ` ${2 + Math.floor((index - inputs.length) / groupSize)}`;
  return name[0].toUpperCase() + name.slice(1) + number;
}

export interface Ttl {
  /** Empty for no TTL. */
  readonly amount: string;
  readonly unitSeconds: number;
}

export function ttlOf(ttlMs: number | null): Ttl {
  return { amount: ttlMs === null ? '' : String(Math.max(1, Math.ceil(ttlMs / 1000))), unitSeconds: 1 };
}

export function secondsOf({ amount, unitSeconds }: Ttl): number {
  return Number(amount) * unitSeconds;
}

export function TtlInput({ ttl, change }: { ttl: Ttl; change: (ttl: Ttl) => void }) {
  return (
    <div class="input">
      <span class="quiet">TTL</span>
      <div class="choices">
        <input
          aria-label="TTL"
          inputMode="numeric"
          pattern="[1-9][0-9]{0,10}"
          title="A whole number above 0, or empty for no TTL"
          placeholder="None: never expires"
          value={ttl.amount}
          onInput={({ currentTarget }) => change({ ...ttl, amount: currentTarget.value })}
        />
        <select
          aria-label="Unit"
          value={ttl.unitSeconds}
          onChange={({ currentTarget }) => change({ ...ttl, unitSeconds: Number(currentTarget.value) })}
        >
          {Object.entries(TTL_UNITS).map(([name, seconds]) => (
            <option value={seconds}>{name}</option>
          ))}
        </select>
      </div>
    </div>
  );
}

/** The name of a key, as escaped text. */
export function NameInput({ label, text, change }: { label: string; text: string; change: (text: string) => void }) {
  return (
    <div class="input">
      <span class="quiet">{label}</span>
      <input
        class="control"
        aria-label={label}
        required
        spellcheck={false}
        autocapitalize="none"
        autocomplete="off"
        value={text}
        onInput={({ currentTarget }) => change(currentTarget.value)}
      />
    </div>
  );
}
