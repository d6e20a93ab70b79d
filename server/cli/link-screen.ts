/** Formats the output of `cartwheel link status`. Pure. */
import { describeLostLink } from '../../cluster/sites/lost-link-text.js';
import type { LinkReport } from '../commands/dynamo/dynamo-link.js';
import { decodeUtf8 } from '../config/text-lines.js';
import { bytesText } from '../monitoring/status/format.js';

const SKEW_WARNING_MS = 1_000;
const RETAINED_WARNING_SHARE = 0.5;
const AGE_UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

export function isHealthy(report: LinkReport): boolean {
  return report.links.every(({ state }) => state === 'live') && warnings(report).length === 0;
}

export function reportLines(report: LinkReport): string[] {
  const reasons = report.links.flatMap(({ name, reason }) => (reason === undefined ? [] : `${name}: ${reason}`));
  const notes = [...reasons, ...warnings(report).map((text) => `warning: ${text}`)];
  const further = [homeLines(report), notes].flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines]));
  return [...linkLines(report), ...further];
}

function linkLines({ links, name, retainBytesMax, retainedBytes }: LinkReport): string[] {
  if (links.length === 0) return [`${name || 'this cluster'} has no links`];
  const retained = `${bytesText(retainedBytes)}/${bytesText(retainBytesMax)}`.replaceAll(' ', '');
  const rows = links.map((link) => [
    link.name,
    link.state,
    ...[link.lagOutMs, link.lagInMs].map((ms) => (ms === undefined ? '-' : ageText(ms))),
    link.verifiedAgoMs === undefined ? '-' : `${ageText(link.verifiedAgoMs)} ago`,
    // A live site does not hold back reaping.
    link.state === 'live' || retainedBytes === 0 ? '0' : retained,
  ]);
  return alignColumns([['SITE', 'STATE', 'LAG-OUT', 'LAG-IN', 'VERIFIED', 'RETAINED'], ...rows]);
}

function homeLines({ homes }: LinkReport): string[] {
  const rows = homes.map(({ prefix, site, isMoving }) => [
    prefixText(prefix),
    isMoving ? `moving to ${site || 'all sites'}` : site,
  ]);
  return rows.length === 0 ? [] : alignColumns([['PREFIX', 'HOME'], ...rows]);
}

function warnings(report: LinkReport): string[] {
  // Nodes before 1.1.0 do not send `lostLinks`.
  const { homes, links, lostLinks = [], name, removedBy, retainBytesMax, retainedBytes, silentNodes } = report;
  const names = [name, ...links.map((link) => link.name)];
  const unwritable = homes.filter(({ site, isMoving }) => isMoving || !names.includes(site));
  const texts = [
    ...lostLinks.map((link) => describeLostLink(link).join('. ')),
    ...removedBy.map((site) => `${site} has removed this site, and no longer gets its writes`),
    ...silentNodes.map((node) => `node ${node} is silent; the lag does not count writes that only it has`),
    ...unwritable.map(({ prefix }) => `${prefixText(prefix)} is read-only here until link home completes for it`),
  ];
  for (const { name: site, skewMs = 0, delaysUpgrade } of links) {
    if (delaysUpgrade) texts.push(`${site} has not finished its upgrade, so no writes cross its link`);
    if (Math.abs(skewMs) >= SKEW_WARNING_MS)
      texts.push(`the clock of ${site} differs by ${ageText(Math.abs(skewMs))}, so keys expire there at other times`);
  }
  if (retainedBytes > retainBytesMax * RETAINED_WARNING_SHARE)
    texts.push('over half of link-retain-bytes is used; at the limit, the sites that are behind are removed');
  return texts;
}

function prefixText(prefix: string): string {
  return /^[!-~]+$/.test(prefix) ? prefix : JSON.stringify(decodeUtf8(prefix));
}

/** `130ms`, `4m`, `31h`. Rounds up, so that a lag is never understated. */
export function ageText(ms: number): string {
  const [unit, unitMs] = AGE_UNITS.find(([, each]) => ms >= 3 * each) ?? ['ms', 1];
  return `${Math.ceil(ms / unitMs)}${unit}`;
}

export function alignColumns(rows: readonly (readonly string[])[]): string[] {
  const pad = (cell: string, at: number): string => cell.padEnd(Math.max(...rows.map((row) => row[at].length)));
  return rows.map((row) => row.map(pad).join('  ').trimEnd());
}
