import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'sorted-set',
  title: 'sorted sets',
  differences: 'See [blocking commands](#blocking-commands)',
};

export const events: TypeEvents = {
  letter: 'z',
  causes: {
    zadd: 'zadd geoadd',
    zincr: 'zincrby',
    zrem: 'zrem',
    zremrangebyrank: 'zremrangebyrank',
    zremrangebyscore: 'zremrangebyscore',
    zremrangebylex: 'zremrangebylex',
    zpopmin: 'zpopmin',
    zpopmax: 'zpopmax',
    zrangestore: 'zrangestore',
    zunionstore: 'zunionstore',
    zinterstore: 'zinterstore',
    zdiffstore: 'zdiffstore',
  },
};
