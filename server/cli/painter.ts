/** The terminal to write to: the parts of `process.stdout` that are needed. */
export interface Paper {
  readonly isTTY?: boolean | undefined;
  /** Columns and rows of the terminal; 0 if unknown. */
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
  write(text: string): boolean;
}

// ECMA-48, with the private modes of xterm. The alternate screen keeps the previous content of the terminal.
const BEGIN = '\x1b[?1049h\x1b[?25l';
const END = '\x1b[?25h\x1b[?1049l';
const HOME = '\x1b[H';
const CLEAR_LINE = '\x1b[K';
const CLEAR_BELOW = '\x1b[J';

/**
 * Overwrites the previous text without clearing the screen first, so that nothing flickers. If the output is no
 * terminal, the texts follow one another, with an empty line in between.
 */
export class Painter {
  readonly #paper: Paper;
  #painted: readonly string[] | undefined;

  constructor(paper: Paper) {
    this.#paper = paper;
  }

  paint(lines: readonly string[]): void {
    const isFirst = this.#painted === undefined;
    this.#painted = lines;
    if (this.#paper.isTTY !== true) {
      this.#paper.write(`${isFirst ? '' : '\n'}${lines.join('\n')}\n`);
      return;
    }
    const text = fitted(lines, this.#paper.columns || 80, this.#paper.rows || 24).join(`${CLEAR_LINE}\r\n`);
    this.#paper.write(`${isFirst ? BEGIN : ''}${HOME}${text}${CLEAR_LINE}${CLEAR_BELOW}`);
  }

  /** Writes a line after the previous one, to a terminal or not. */
  line(text: string): void {
    this.#paper.write(`${text}\n`);
  }

  /** Restores the terminal, and leaves the last text in it. */
  end(): void {
    if (this.#painted === undefined || this.#paper.isTTY !== true) return;
    this.#paper.write(`${END}${this.#painted.join('\n')}\n`);
  }
}

/** Cuts the lines so that none wraps and none scrolls away. */
function fitted(lines: readonly string[], columns: number, rows: number): string[] {
  const isCut = lines.length > rows;
  const shown = isCut ? [...lines.slice(0, rows - 1), `… ${lines.length - rows + 1} more lines`] : lines;
  return shown.map((line) => (line.length > columns ? `${line.slice(0, columns - 1)}…` : line));
}
