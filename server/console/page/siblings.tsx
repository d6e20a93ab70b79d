/** Shows the siblings of a string side by side, with an editor for merging them. */
import { useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { bytesText } from '../../monitoring/status/format.js';
import { escapedLines, plainText } from '../../types/view/escaping.js';
import type { KeyDetails, ShownSibling } from '../api-types.js';
import { bytesOfDraft } from '../drafts.js';
import { callApi } from './api-client.js';
import { Quiet, timeText } from './components.js';
import { isOutdated } from './dialog.js';
import type { StartTask } from './element-dialog.js';

export function letterOf(sibling: number): string {
  return sibling < 26 ? String.fromCharCode(65 + sibling) : String(sibling + 1);
}

interface Props {
  readonly named: NamedKey;
  readonly view: KeyDetails;
  readonly start: StartTask | undefined;
  written(): void;
}

export function Siblings({ named, view, start, written }: Props) {
  const { siblings, copies, version } = view;
  const seen = { id: '', version, digest: null };
  // Siblings that were shown truncated must not be overwritten.
  const edit = siblings.every(({ bytes, length }) => bytes.length === length) ? start : undefined;
  // Escape either all siblings or none, so that the user can combine text from any of them.
  const hasEscapes = siblings.some(({ bytes }) => plainText(bytes) === undefined);
  const textOf = ({ bytes }: ShownSibling): string => (hasEscapes ? escapedLines(bytes) : (plainText(bytes) ?? ''));
  const [merged, setMerged] = useState('');
  const [allowsBlank, setAllowsBlank] = useState(false);
  const isBlank = merged.trim() === '';
  const [state, setState] = useState<{ readonly isWriting?: boolean; readonly error?: string }>({});
  const value = (sibling: ShownSibling) => (
    <>
      <pre class="written">{textOf(sibling)}</pre>
      {sibling.bytes.length < sibling.length && (
        <Quiet>Only the first {bytesText(sibling.bytes.length)} are shown.</Quiet>
      )}
    </>
  );
  if (siblings.length < 2) {
    return (
      <>
        {siblings.map(value)}
        {edit && siblings.length > 0 && (
          <button type="button" onClick={() => edit({ action: 'edit', seen })}>
            Edit value
          </button>
        )}
      </>
    );
  }
  const versions = typeof copies === 'string' ? [] : copies.replicas.flatMap((replica) => replica.versions);
  const write = (): void => {
    const draft = { text: merged, hasEscapes };
    setState({ isWriting: true });
    callApi('edit', { ...named, ...seen, type: 'string', values: [bytesOfDraft(draft)] }).then(
      () => {
        setState({});
        setMerged('');
        written();
      },
      (error: Error) => {
        setState(isOutdated(error) ? {} : { error: error.message });
        if (isOutdated(error)) edit?.({ action: 'edit', seen, refused: [draft] });
      },
    );
  };
  return (
    <>
      <p>
        <b>{siblings.length} siblings.</b> Clients wrote them concurrently.
      </p>
      <div class="siblings">
        {siblings.map((sibling, at) => (
          <div>
            <header>
              <span class="tag busy">{letterOf(at)}</span>
              <span class="quiet">
                {versions.flatMap(({ sha256, written }) => (sha256 === sibling.sha256 ? timeText(written) : []))[0]}
              </span>
              {edit && (
                <button type="button" onClick={() => setMerged(textOf(sibling))}>
                  Start from {letterOf(at)}
                </button>
              )}
            </header>
            {value(sibling)}
          </div>
        ))}
      </div>
      {edit === undefined ? (
        <Quiet>They can't be merged here: your user may not write this key, or they are too long to be shown.</Quiet>
      ) : (
        <div class="merge">
          <label>
            Merged value{hasEscapes && ', with escapes such as \\x00, \\n and \\\\'}
            <textarea
              rows={5}
              placeholder="Type the merged value, or start from a sibling."
              spellcheck={false}
              value={merged}
              onInput={({ currentTarget }) => setMerged(currentTarget.value)}
            />
          </label>
          {isBlank && (
            <label class="check">
              <input
                type="checkbox"
                checked={allowsBlank}
                onChange={({ currentTarget }) => setAllowsBlank(currentTarget.checked)}
              />
              Save a blank value
            </label>
          )}
          {state.error && <p class="fault">{state.error}</p>}
          <button type="button" class="main" disabled={state.isWriting || (isBlank && !allowsBlank)} onClick={write}>
            Replace {siblings.length} siblings
          </button>
        </div>
      )}
    </>
  );
}
