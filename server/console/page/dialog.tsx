/** A modal form. The browser keeps the focus inside it, and closes it on Escape. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './api-client.js';

interface Props {
  readonly title: ComponentChildren;
  /** The label of the main button. Without it, the dialog can only be closed. */
  readonly action: string | undefined;
  readonly isDangerous?: boolean;
  readonly isDisabled?: boolean;
  readonly closeLabel?: string;
  readonly children: ComponentChildren;
  /** The message of a rejection is shown, and the form keeps its contents. */
  submit(): Promise<void>;
  close(): void;
}

export function Dialog({
  title,
  action,
  isDangerous,
  isDisabled,
  closeLabel = 'Cancel',
  children,
  submit,
  close,
}: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ readonly isBusy?: boolean; readonly error?: string }>({});
  useLayoutEffect(() => {
    const [element, opener] = [dialog.current, document.activeElement];
    element?.showModal();
    return () => {
      element?.close();
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  const send = (event: Event): void => {
    event.preventDefault();
    if (state.isBusy || isDisabled || action === undefined) return;
    setState({ isBusy: true });
    submit().then(
      () => setState({}),
      (error: Error) => setState({ error: errorText(error) }),
    );
  };
  return (
    <dialog ref={dialog} class="card" aria-labelledby="dialog-title" onClose={close}>
      <form onSubmit={send} onKeyDown={submitOnEnter}>
        <h2 id="dialog-title">{title}</h2>
        {children}
        {state.error && (
          <p class="notice fault" role="alert">
            {state.error}
          </p>
        )}
        <footer class="choices">
          <button type="button" onClick={close}>
            {closeLabel}
          </button>
          {action !== undefined && (
            // A disabled button would lose the focus.
            <button
              type="submit"
              class={isDangerous ? 'main danger' : 'main'}
              aria-disabled={state.isBusy || isDisabled}
            >
              {action}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  );
}

function submitOnEnter(event: KeyboardEvent & { currentTarget: HTMLFormElement }): void {
  const hasModifier = event.ctrlKey || event.metaKey;
  if (event.key !== 'Enter' || (event.target instanceof HTMLTextAreaElement && !hasModifier)) return;
  // A key that is held down must not confirm a conflict that the user has not read.
  if (event.repeat || hasModifier) event.preventDefault();
  if (!event.repeat && hasModifier) event.currentTarget.requestSubmit();
}

/** Tells the user that nothing was written because the data has changed. */
export function Conflict({ children }: { children: ComponentChildren }) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => void box.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <div class="notice poor" role="alert" ref={box}>
      {children}
    </div>
  );
}

export function isOutdated(error: unknown): boolean {
  return error instanceof ApiError && error.status === 412;
}

function errorText(error: Error): string {
  const isUnknown = error instanceof ApiError && error.status === 0;
  return isUnknown ? `${error.message} The change may have been made.` : error.message;
}
