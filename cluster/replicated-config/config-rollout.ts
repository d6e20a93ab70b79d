/** Decides when a definition in the members' configurations becomes the cluster's (README.md). Pure. */
import { configuredNames, type Definition, digestOf, FACT } from './config-history.js';
import { type ConfigState, type EntryVersion, hasText, stampIn, type VersionStamp } from './config-state.js';

export interface Survey {
  /** The configurations of at least `majority` members. */
  readonly configs: readonly ConfigState[];
  readonly majority: number;
  readonly shared: ConfigState;
  readonly history: ConfigState;
}

/** Earlier than any command. */
const FOUNDING_STAMP = 1;

/** Returns the additions to the replicated users and to the history. */
export function rollOut(survey: Survey, now: VersionStamp): Record<'users' | 'facts', ConfigState> {
  const { configs, majority, history } = survey;
  const users = new Map<string, EntryVersion>();
  const facts = new Map<string, EntryVersion>();
  const note = (fact: string, stamp: number, text?: Buffer): void => void facts.set(fact, { ...now, stamp, text });
  const entries = configs.flatMap(({ versions }) => [...versions]);
  const isFirst = !history.versions.has(FACT.begun);
  if (isFirst) {
    note(FACT.begun, now.stamp, Buffer.of(1));
    for (const [name, { text }] of entries) note(FACT.seen(name, text), now.stamp);
  }
  for (const name of new Set([...entries.map(([name]) => name), ...configuredNames(history)])) {
    const holders = configs
      .map(({ versions }) => configs.filter((config) => hasText(config, name, versions.get(name)?.text)))
      .find(({ length }) => length >= majority);
    if (holders === undefined) continue;
    const text = holders[0].versions.get(name)?.text;
    const digest = text && digestOf(name, text);
    const hasChanged = !hasText(history, FACT.majority(name), digest);
    if (hasChanged) note(FACT.majority(name), now.stamp, digest);
    const isRollout = hasChanged && !isFirst && isNew(survey, name, text);
    const stamp = isRollout ? now.stamp : editedAt(survey, holders, name, text);
    if (stamp !== undefined) users.set(name, { ...now, stamp, text });
    if (stamp !== undefined || hasChanged) note(FACT.rolledOut(name), stamp ?? FOUNDING_STAMP);
  }
  return { users: { flushedUpTo: 0, versions: users }, facts: { flushedUpTo: 0, versions: facts } };
}

/** A configuration that lacks a user may merely be older than the user, so its absence undoes no command. */
function isNew({ shared, history }: Survey, name: string, text: Definition): boolean {
  if (text === undefined) return stampIn(shared, name) <= stampIn(history, FACT.rolledOut(name));
  return !history.versions.has(FACT.seen(name, text));
}

/** Returns the date of the last edit, if a majority has made it since the user's last replicated change. */
function editedAt(
  { shared, majority }: Survey,
  holders: readonly ConfigState[],
  name: string,
  text: Definition,
): number | undefined {
  if (shared.versions.has(name) && hasText(shared, name, text)) return undefined;
  const stamps = holders.map((config) => stampIn(config, name)).filter((stamp) => stamp > stampIn(shared, name));
  return stamps.length >= majority ? Math.max(...stamps) : undefined;
}
