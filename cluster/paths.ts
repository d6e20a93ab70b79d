/** How often each write path and recovery path has run. The simulator fails if one of them never does. */
export function newPathCounts() {
  return {
    'plain put': 0,
    'plain put, one replica': 0,
    'plain put, for another node': 0,
    'plain put, completed by its origin': 0,
    'plain put, as a job': 0,
    'batch, one replica': 0,
    'batch, W = 1': 0,
    record: 0,
    'record, several replica sets': 0,
    'record, remote locks': 0,
    'large record': 0,
    'large record, logged': 0,
    'locks taken in steps': 0,
    'script waited for a key': 0,
    conversion: 0,
    'score index built': 0,
    'job run at its leader': 0,
    'job run at a host': 0,
    'job returned to its origin': 0,
    'commands on one key run as one job': 0,
    'row rebuilt from a patch': 0,
    'record resent without patches': 0,
    'record refused': 0,
    'record sent to further witnesses': 0,
    'record completed with puts': 0,
    'record copied to a moving partition': 0,
    'record completed by a witness': 0,
    'large record completed by a witness': 0,
    'large record completed after a restart': 0,
    'locks fenced': 0,
    'reply recovered from a receipt': 0,
  };
}

export type PathCounts = ReturnType<typeof newPathCounts>;
