"""Acquires, extends and releases a redis-py lock through two nodes. Fails on an unexpected result."""
import sys

import redis
from redis.exceptions import LockError

LONG_S = 600
NAME = 'python'

first, second = (redis.Redis(port=int(port)) for port in sys.argv[1:])
own, other = (client.lock(NAME, timeout=LONG_S) for client in (first, second))
assert own.acquire()
assert not other.acquire(blocking=False)
other.local.token = b'of a stranger'
try:
    other.extend(LONG_S)
    sys.exit('a stranger has extended the lock')
except LockError:
    pass
assert own.extend(LONG_S) and second.pttl(NAME) > LONG_S * 1000
own.release()
with second.lock(NAME, timeout=LONG_S):
    assert first.exists(NAME)
assert not first.exists(NAME)
