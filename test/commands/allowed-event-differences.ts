/** The allowed differences from Redis 8.8 in keyspace notifications. */
export interface EventDifference {
  readonly reason: string;
  /** Matches the steps that the difference applies to. */
  readonly when: RegExp;
  /** Reduces the events to the part that must be equal. */
  readonly normalize: (events: readonly string[]) => readonly string[];
}

export const eventDifferences: readonly EventDifference[] = [
  {
    reason: 'BITFIELD operations that cancel out do not count as a change',
    when: /^BITFIELD .*(?:INCRBY|SET) .*(?:INCRBY|SET) /i,
    normalize: without('setbit'),
  },
  {
    reason: 'a BITFIELD that only extends the string counts as a change',
    when: /^BITFIELD .*OVERFLOW FAIL /i,
    normalize: without('setbit'),
  },
  {
    reason: 'commands that only read several keys read each of them once, even if an earlier one is of another type',
    when: /^(?:SINTER|SUNION|SDIFF|PFCOUNT|XREAD) \S+ /i,
    normalize: without('keymiss'),
  },
  {
    reason: 'a missing stream causes an error but no keymiss event',
    when: /^(?:XINFO|XREADGROUP|XCLAIM|XAUTOCLAIM|XACKDEL) /i,
    normalize: without('keymiss'),
  },
  {
    reason: 'member order in sets and sorted sets depends on the hash function',
    when: /^SORT(?:_RO)? .*BY /i,
    normalize: (events) => events.toSorted(),
  },
];

function without(name: string): EventDifference['normalize'] {
  return (events) => events.filter((event) => !event.includes(`:${name} `) && !event.endsWith(` ${name}`));
}
