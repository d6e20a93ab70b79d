"""Increments a counter through the Sentinel ports in the arguments once per input line, and prints the outcome."""
import sys

from redis.exceptions import RedisError
from redis.sentinel import Sentinel

sentinel = Sentinel([('127.0.0.1', int(port)) for port in sys.argv[1:]], min_other_sentinels=2, socket_timeout=5)
master, replica = sentinel.master_for('mymaster'), sentinel.slave_for('mymaster')
for _ in sys.stdin:
    try:
        count = master.incr('redis-py')
        assert int(replica.get('redis-py')) >= count
        print('ok', flush=True)
    except RedisError as error:
        print(repr(error), flush=True)
