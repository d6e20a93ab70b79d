/** Wraps any commands in a script that returns their replies. */
import type { Command } from '../client.js';
import type { Stage } from '../stage.js';

const RUN_ALL = `local replies = {}
for at, words in ipairs(ARGV) do replies[at] = redis.pcall(unpack(cjson.decode(words))) end
return replies`;
/** A node treats a script differently once it has run a hundred times without an undeclared key. */
const WARM_UP_RUNS = 101;

/** The script declares the first `declaredCount` keys. */
export function scriptOf(commands: readonly Command[], keys: readonly string[], declaredCount = keys.length): Command {
  const source = declaredCount < keys.length ? `${RUN_ALL} -- undeclared` : RUN_ALL;
  const args = commands.map((words) => JSON.stringify(words.map(String)));
  return ['EVAL', source, declaredCount, ...keys.slice(0, declaredCount), ...args];
}

/** Lets one node learn that the script declares its keys. */
export async function warmUpScript(stage: Stage): Promise<void> {
  const client = await stage.connect();
  const script = scriptOf([], stage.keys('warm', 1));
  await client.pipeline(Array.from({ length: WARM_UP_RUNS }, () => script));
  client.close();
}
