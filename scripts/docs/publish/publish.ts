/** Decides which sections are measured, and which results are published. */
import { progress } from '../../harness/script.js';
import type { Pages } from './pages.js';
import type { Measured } from './run-section.js';
import type { Section } from './section.js';

export interface Publisher {
  readonly pages: Pages;
  readonly isForced: boolean;
  /** Returns why nothing can be measured, if so. */
  readonly obstacle: () => Promise<string | undefined>;
  /** Rejects if the results must not be published. */
  readonly measure: (section: Section) => Promise<Measured>;
}

export interface Report {
  readonly name: string;
  readonly outcome: 'current' | 'written' | 'written, but misses a target' | 'FAILED' | 'NOT RUN';
  readonly minutes?: number;
  readonly reason?: string;
}

/** A section that fails keeps its old tables, and the others go on. An obstacle ends the run. */
export async function publish(sections: readonly Section[], publisher: Publisher): Promise<Report[]> {
  // Reading all labels first finds missing markers before anything is measured.
  const due = sections.filter((section) => !publisher.pages.isCurrent(section) || publisher.isForced);
  const reports: Report[] = [];
  let obstacle: string | undefined;
  for (const section of sections) {
    const { name } = section;
    if (!due.includes(section)) {
      reports.push({ name, outcome: 'current' });
      continue;
    }
    obstacle ??= await publisher.obstacle();
    if (obstacle !== undefined) {
      reports.push({ name, outcome: 'NOT RUN', reason: obstacle });
      continue;
    }
    progress(`== ${name}, section ${due.indexOf(section) + 1} of ${due.length}`);
    const startMs = performance.now();
    const report = await publishOne(section, publisher);
    progress(`== ${name}: ${report.outcome}${report.reason === undefined ? '' : `: ${report.reason}`}`);
    reports.push({ ...report, minutes: (performance.now() - startMs) / 60_000 });
  }
  return reports;
}

async function publishOne(section: Section, { pages, measure }: Publisher): Promise<Report> {
  try {
    const { results, missesTarget } = await measure(section);
    // Each section declares the type of its own benchmark's results.
    await pages.write(section, results as never);
    return { name: section.name, outcome: missesTarget ? 'written, but misses a target' : 'written' };
  } catch (error) {
    return { name: section.name, outcome: 'FAILED', reason: error instanceof Error ? error.message : `${error}` };
  }
}
