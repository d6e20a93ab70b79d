/**
 * Transfers between keys keep the sum of all balances at zero. Any other sum reveals a partly applied transaction, or
 * an increment that was lost or applied twice.
 */

/** Returns a violation unless the balances sum to zero. A key that was never written has an undefined balance. */
export function checkSum(balances: ReadonlyMap<string, string | undefined>): string | undefined {
  const sum = [...balances.values()].reduce((all, balance) => all + BigInt(balance ?? 0), 0n);
  if (sum === 0n) return undefined;
  return `wrong sum: ${sum} in all: ${[...balances].map(([key, balance]) => `${key} ${balance ?? 'nothing'}`).join(', ')}`;
}
