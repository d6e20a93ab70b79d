/** Writes a section's results into the pages, and reads from their labels whether they are current. */
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Chart, renderSvg } from '../../harness/chart.js';
import { replaceSection, splitAtSection } from '../markers.js';
import { commandOf, EXPERIMENTS, FIGURES, MANUAL, README, type Section } from './section.js';
import type { Source } from './source.js';

const LABEL_STARTS = {
  real: 'Commit',
  trial: 'TRIAL, NOT FOR PUBLICATION: commit',
  quick: 'QUICK TRIAL, NOT FOR PUBLICATION: commit',
} as const;

export interface Conditions {
  readonly mode: keyof typeof LABEL_STARTS;
  readonly source: Source;
  readonly version: string;
  readonly machine: string;
}

/** Copies the pages and charts that `dir` lacks, so that a trial can resume. */
export function copyPages(root: string, dir: string): void {
  for (const path of [MANUAL, README, EXPERIMENTS, FIGURES])
    if (!existsSync(join(dir, path))) cpSync(join(root, path), join(dir, path), { recursive: true });
}

export class Pages {
  constructor(
    private readonly dir: string,
    private readonly conditions: Conditions,
  ) {}

  /** Whether all the section's tables are of this code. Throws if a page lacks its markers. */
  isCurrent({ name, pages }: Section): boolean {
    const contents = Object.keys(pages).map((page) => splitAtSection(this.#read(page), name).content);
    return !this.conditions.source.isDirty && contents.every((content) => content.includes(`\n${this.#origin}`));
  }

  /** Changes no file if a table or chart cannot be made. */
  async write<Results>(section: Section<Results>, results: Results): Promise<void> {
    const { mode, machine } = this.conditions;
    const label = `${this.#origin}, ${machine}.`;
    const files = new Map<string, string>();
    for (const [name, chartOf] of Object.entries(section.charts ?? {}))
      files.set(join(FIGURES, `${name}.svg`), await renderSvg(withSubtitle(chartOf(results), label)));
    for (const [page, markdownOf] of Object.entries(section.pages)) {
      const command = page === README ? [] : [`\`${commandOf(section, mode === 'quick')}\``];
      const content = [...command, markdownOf(results), label].join('\n\n');
      files.set(page, replaceSection(this.#read(page), section.name, content));
    }
    for (const [path, content] of files) writeFileSync(join(this.dir, path), content);
  }

  get #origin(): string {
    const { mode, source, version } = this.conditions;
    return `${LABEL_STARTS[mode]} ${source.commit} (${version}${source.isDirty ? ', with uncommitted changes' : ''})`;
  }

  #read(page: string): string {
    return readFileSync(join(this.dir, page), 'utf8');
  }
}

function withSubtitle(chart: Chart, line: string): Chart {
  const title = chart.title as { readonly text: string; readonly subtitle: string | string[] };
  return { ...chart, title: { ...title, subtitle: [title.subtitle, line].flat() } };
}
