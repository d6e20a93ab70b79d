/** State of cursor-based pagination. */
import { useState } from 'preact/hooks';

export interface Pages {
  /** Cursor of the current page; empty for the first page. */
  readonly cursor: string;
  readonly number: number;
  forward(cursor: string): void;
  back(): void;
}

export function usePages(): Pages {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  return {
    cursor: cursors.at(-1) ?? '',
    number: cursors.length + 1,
    forward: (cursor) => setCursors([...cursors, cursor]),
    back: () => setCursors(cursors.slice(0, -1)),
  };
}

/** `next`: the cursor of the next page, empty if there is none. */
export function Pager({ pages, next = '' }: { pages: Pages; next: string | undefined }) {
  if (pages.number === 1 && next === '') return null;
  return (
    <div class="pager">
      <button type="button" disabled={pages.number === 1} onClick={pages.back}>
        Previous
      </button>
      <span class="quiet">page {pages.number}</span>
      <button type="button" disabled={next === ''} onClick={() => pages.forward(next)}>
        Next
      </button>
    </div>
  );
}
