/** Keeps random commands comparable: the data that they leave must not depend on timing or chance. */
import type { Prng } from '../../simulation/world/prng.js';
import { FIXTURES, FUTURE_ID } from './vocabulary.js';

/** Commands that are never generated. The example cases and the integration tests cover them. */
export const EXCLUDED: readonly RegExp[] = [
  // They open connections to other servers, or turn the connection into a stream.
  /^(?:migrate|replicaof|slaveof|failover|sync|psync|replconf|monitor|quit|script\|debug)$/,
  // They stop or reconfigure the server, or disturb other connections.
  /^(?:shutdown|debug|save|bgsave|bgrewriteaof|config\|(?:set|rewrite)|client\|(?:kill|pause)|module\|.*load.*|hotkeys\|.*)$/,
  // acl-random.test.ts generates users.
  /^acl\|(?:setuser|load|save)$/,
  // The reference runs without cluster mode and without replicas.
  /^(?:cluster\|.*|asking|readonly|readwrite|trimslots|wait|waitaof)$/,
  // They test Redis's internals.
  /^(?:pfdebug|pfselftest)$/,
];

/** Our scripts cannot call commands that describe or change a whole database or server. */
export const NOT_IN_SCRIPTS =
  /^(?:keys|scan|randomkey|dbsize|flush.*|swapdb|info|lastsave|lolwut|slowlog\|.*|memory\|(?!usage).*)$/;
/** Redis 8.8 omits the reply to a failed login that follows other commands in a pipeline or transaction. */
export const SENT_ALONE = /^(?:auth|hello)$/i;

/** A transaction that we restart finds the scripts that its first run has cached, so these commands go last. */
export const READS_SCRIPT_CACHE = /^(?:SCRIPT EXISTS|EVALSHA)/;

const TTL_AFTER_KEY = /^(?:H?P?EXPIRE|P?SETEX|RESTORE|RESTORE-ASKING)$/;
const TTL_IN_MS = /^(?:H?PEXPIRE|PSETEX|RESTORE.*|PX)$/;
const SKETCHES = FIXTURES.hyperloglog.keys;

function isInteger(word: string | undefined, min: number, max: number): boolean {
  return /^(?:0|-?[1-9]\d*)$/.test(word ?? '') && Number(word) >= min && Number(word) <= max;
}

/** Replaces the arguments that would make the outcome unpredictable. Invalid arguments stay invalid. */
export function makeDeterministic(words: string[], prng: Prng): string[] {
  const [name] = words;
  const last = words.length - 1;
  for (const [at, word] of words.entries()) {
    const option = words[at - 1]?.toUpperCase();
    // A TTL must not end during the run, nor equal another one that GT or LT may compare it with.
    const ttlKind = at === 2 && TTL_AFTER_KEY.test(name) ? name : /^[EP]X$/.exec(option ?? '')?.[0];
    if (ttlKind !== undefined && isInteger(word, 1, 1e12))
      words[at] = `${prng.between(10, 1e6) * (TTL_IN_MS.test(ttlKind) ? 100_000 : 100)}`;
    if (option === 'IDMP-DURATION' && isInteger(word, 1, 899)) words[at] = '900';
    // No other client writes, so a command that blocks must time out at once.
    if (option === 'BLOCK' && isInteger(word, 0, 1e15)) words[at] = '1';
    const isTimeout = /^B[LRZ]/.test(name) && at === (name.endsWith('MPOP') ? 1 : last);
    if (isTimeout && /^\S+$/.test(word) && Number(word) >= 0 && Number(word) < 1e15) words[at] = '0.001';
    const isIdleTime = option === 'IDLE' || option === 'CLAIM' || (at === 4 && /^X(?:AUTO)?CLAIM$/.test(name));
    if (isIdleTime && isInteger(word, 1, 1e6)) words[at] = '0';
    // A page of a scan depends on the hash function, unless it is the only one.
    if (/^[HSZ]?SCAN$/.test(name) && option === 'COUNT' && isInteger(word, 1, 999)) words[at] = '1000';
    if (/^[HSZ]?SCAN$/.test(name) && at === (name === 'SCAN' ? 1 : 2) && /^ ?\+?\d{1,19}$/.test(word)) words[at] = '0';
    // Redis would allocate hundreds of megabytes, which is beyond our `value-max-len`.
    if (/^(?:SETBIT|BITFIELD)$/.test(name) && word === '2147483648') words[at] = '2048';
    // Each server numbers its clients differently.
    if ((option === 'REDIRECT' || option === 'UNBLOCK') && isInteger(word, 1, 1e6)) words[at] = '999999999';
    // Places at the same distance have no defined order, so each member gets its own latitudes.
    if (name === 'GEOADD' && at > 2 && (last - at) % 3 === 1 && /^\d+(?:\.\d+)?$/.test(word))
      words[at] = `${Number(word) - Buffer.from(words[at + 1]).reduce((sum, byte) => 2 * sum + byte, 1) / 1e4}`;
    // Redis would try to build a reply with that many elements.
    if (/RAND/.test(name) && word === '-9223372036854775807') words[at] = '-3';
  }
  // How much an approximate trim removes depends on deleted entries, unless it removes all entries or none.
  const minIdAt = words.findIndex((word, at) => /^MINID$/i.test(word) && words[at + 1] === '~');
  if (minIdAt > 0 && /^[ +]?0?[1-9]/.test(words[minIdAt + 2] ?? '')) words[minIdAt + 2] = '9999999999999';
  // Elements with equal alphabetic weights have no defined order.
  if (/^SORT\S* .*BY \S*\*/is.test(words.join(' '))) return words.filter((word) => !/^ALPHA$/i.test(word));
  // Redis documents these conditions as mutually exclusive, but enforces that in one order only.
  const comparisonAt = name === 'SET' ? words.findIndex((word) => /^IF/i.test(word)) : -1;
  // With `GET` and a malformed digest, Redis sends two replies.
  if (comparisonAt > 0 && / IFD(?:EQ|NE) (?!\w{16}\b)/i.test(words.join(' ')))
    return words.filter((word) => !/^(?:GET|[NX]X)$/i.test(word));
  if (comparisonAt > 0) return words.filter((word, at) => at < comparisonAt || !/^[NX]X$/i.test(word));
  // Redis truncates this index to 32 bits, and overwrites an element that the client did not name.
  if (name === 'LSET' && Math.abs(Number(words[2])) >= 2 ** 31) words[2] = '1000';
  // Entries that were delivered in the same millisecond are claimed in any order, so all of them must be claimed.
  if (name === 'XREADGROUP' && words.some((word) => /^CLAIM$/i.test(word)))
    return words.map((word, at) => (/^COUNT$/i.test(words[at - 1]) && isInteger(word, 1, 99) ? '100' : word));
  // A change to a consumer group counts as a change of a watched stream here, but not in Redis.
  if (name === 'WATCH') return words.map((word) => (FIXTURES.stream.keys.includes(word) ? 'str1' : word));
  // Our extensions make longer forms of these commands valid: CONTEXT, VERSION, and Valkey's client filters.
  if (name === 'GET' || name === 'DUMP') return words.slice(0, 2);
  // Redis quotes an unknown argument with its line breaks, which makes the reply malformed.
  if (name === 'FUNCTION' && words[1] === 'LIST') return words.map((word) => word.replace('\r\n', ''));
  // Here Redis skips invalid options before `STREAMS`, although the command itself rejects them.
  if (name === 'COMMAND' && words[2] === 'xread') words.splice(3, words.indexOf('STREAMS') - 3);
  // Redis reads the digits at the start of a malformed key count here, although the command itself rejects it.
  if (name === 'COMMAND')
    return words.map((word) => (/^[ +-]?\d/.test(word) && !isInteger(word, -1e9, 1e9) ? 'x' : word));
  if (name === 'CLIENT' && words[1] === 'LIST') return words.slice(0, 4);
  // A timer in Redis discards the idempotency records of entries with old IDs.
  if (name === 'XIDMPRECORD' && /^[ +]?0?[1-9]/.test(words[4] ?? '')) words[4] = FUTURE_ID;
  if (name === 'SCAN' && last > 0) words.splice(2, 0, 'COUNT', '1000');
  if (name === 'SPOP' && (last === 1 || isInteger(words[2], 1, 99))) words[2] = '100';
  // Sketches have their own keys, because Redis's PFCOUNT modifies the string and ours does not.
  if (/^PF(?:ADD|MERGE)$/.test(name) && last > 0) words[1] = prng.pick(SKETCHES);
  return words;
}

/**
 * Our decimal increments are exact, while Redis rounds to a long double. The results agree for small binary fractions,
 * so a sequence has either decimal increments or huge numbers in strings and hashes, whichever comes first.
 */
export class PrecisionGuard {
  #has: 'decimals' | 'huge numbers' | undefined;

  adapt(words: string[]): string[] {
    if (!/^(?:H|INCR|DECR|APPEND|\w*SET)/.test(words[0])) return words;
    const isHuge = (word: string): boolean => Math.abs(Number(word)) > 1e15;
    const isDecimal = words.some((word) => /BYFLOAT$/i.test(word));
    if (isDecimal) this.#has ??= 'decimals';
    else if (words.some(isHuge)) this.#has ??= 'huge numbers';
    if (this.#has === 'decimals' && words[0] === 'APPEND')
      return words.map((word, at) => (at === 2 ? `x${word}` : word));
    if (this.#has === 'decimals') return words.map((word) => (isHuge(word) ? 'huge' : word));
    return words.map((word) => word.replace(/INCRBYFLOAT$/, 'INCRBY').replace(/^BYFLOAT$/i, 'BYINT'));
  }
}
