import type { Call, CommandRow } from '../command.js';
import { respond, verbatim } from '../reply.js';
import type { Server } from '../server.js';
import { healingSection } from './info-healing.js';
import { memberSections } from './info-membership.js';
import { peersSection } from './info-peers.js';
import { keyspaceSection, processSections } from './info-process.js';
import { searchSection } from './info-search.js';
import type { InfoSection } from './info-section.js';
import { sitesSection } from './info-sites.js';
import { measuredSections } from './info-stats.js';
import { tlsSection } from './info-tls.js';

const SECTIONS: readonly InfoSection[] = [
  ...processSections,
  ...measuredSections,
  healingSection,
  ...memberSections,
  peersSection,
  sitesSection,
  searchSection,
  tlsSection,
  keyspaceSection,
];
const EVERYTHING: ReadonlySet<string> = new Set(['all', 'everything']);

/** The text of `INFO` for these sections, in a fixed order. Unknown names are left out. */
export function infoText(server: Server, requested: readonly string[]): string {
  const names = new Set(requested.length === 0 ? ['default'] : requested.map((name) => name.toLowerCase()));
  const wantsAll = [...names].some((name) => EVERYTHING.has(name));
  const isImplied = (section: InfoSection): boolean =>
    (wantsAll || (section.isDefault && names.has('default'))) && section.isRelevant?.(server) !== false;
  return SECTIONS.filter((section) => names.has(section.name) || isImplied(section))
    .map((section) => sectionText(server, section))
    .join('\r\n');
}

function sectionText(server: Server, section: InfoSection): string {
  const { name } = section;
  const title = name === 'cpu' || name === 'tls' ? name.toUpperCase() : name.charAt(0).toUpperCase() + name.slice(1);
  const lines = section.fields(server).map(([field, value]) => `${field}:${value}\r\n`);
  return `# ${title}\r\n${lines.join('')}`;
}

function info(call: Call) {
  const { server, connection, args, slot } = call;
  const requested = args.slice(1).map((name) => name.toString());
  // Wait for the connection's earlier commands, so that key and command counts include them.
  connection.requests.runExclusive(slot, () => respond(slot, verbatim(infoText(server, requested))));
}

export const infoCommands: readonly CommandRow[] = [
  { name: 'info', summary: 'Returns information and statistics about this node', run: info },
];
