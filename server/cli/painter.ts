import type { Terminal } from '../migration/import-export/progress-line.js';

// ECMA-48 escape sequences and xterm private modes. Using the alternate screen preserves the terminal's previous
// content.
const BEGIN = '\x1b[?1049h\x1b[?25l';
const END = '\x1b[?25h\x1b[?1049l';
const HOME = '\x1b[H';
const CLEAR_LINE = '\x1b[K';
const CLEAR_BELOW = '\x1b[J';

/**
 * Redraws the screen in place without clearing it first, to avoid flicker. If the output is not a terminal, frames are
 * appended with a blank line between them.
 */
export class Painter {
  readonly #terminal: Terminal;
  #painted: readonly string[] | undefined;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  paint(lines: readonly string[]): void {
    const isFirst = this.#painted === undefined;
    this.#painted = lines;
    if (this.#terminal.isTTY !== true) {
      this.#terminal.write(`${isFirst ? '' : '\n'}${lines.join('\n')}\n`);
      return;
    }
    const text = fitToScreen(lines, this.#terminal.columns || 80, this.#terminal.rows || 24).join(`${CLEAR_LINE}\r\n`);
    this.#terminal.write(`${isFirst ? BEGIN : ''}${HOME}${text}${CLEAR_LINE}${CLEAR_BELOW}`);
  }

  /** Appends a line without redrawing. */
  line(text: string): void {
    this.#terminal.write(`${text}\n`);
  }

  /** Leaves the alternate screen and prints the last frame, so that it stays visible. */
  end(): void {
    if (this.#painted === undefined || this.#terminal.isTTY !== true) return;
    this.#terminal.write(`${END}${this.#painted.join('\n')}\n`);
  }
}

/** Truncates the lines so that the output neither wraps nor scrolls. */
function fitToScreen(lines: readonly string[], columns: number, rows: number): string[] {
  const isTruncated = lines.length > rows;
  const shown = isTruncated ? [...lines.slice(0, rows - 1), `… ${lines.length - rows + 1} more lines`] : lines;
  return shown.map((line) => (line.length > columns ? `${line.slice(0, columns - 1)}…` : line));
}
