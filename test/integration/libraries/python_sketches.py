"""Uses the Bloom filter and count-min APIs of redis-py through two nodes. Fails on an unexpected result."""
import sys

import redis

first, second = (redis.Redis(port=int(port)) for port in sys.argv[1:])


def check(found, expected):
    assert found == expected, (found, expected)


one, other = first.bf(), second.bf()
check(one.create('python:seen', 0.001, 50, expansion=4), True)
check(other.add('python:seen', 'a'), 1)
check(one.add('python:seen', 'a'), 0)
check(other.madd('python:seen', 'a', 'b'), [0, 1])
check(one.insert('python:seen', ['b', 'c'], noCreate=True), [0, 1])
check(other.exists('python:seen', 'c'), 1)
check(one.mexists('python:seen', 'a', 'z'), [1, 0])
info = other.info('python:seen')
check((info.capacity, info.filterNum, info.insertedNum, info.expansionRate), (50, 1, 3, 4))

items = [f'item {number}' for number in range(300)]
one.madd('python:seen', *items)
cursor, chunk = one.scandump('python:seen', 0)
while cursor != 0:
    other.loadchunk('python:copy', cursor, chunk)
    cursor, chunk = one.scandump('python:seen', cursor)
check(one.mexists('python:copy', *items), [1] * len(items))
check(vars(one.info('python:copy')), vars(other.info('python:seen')))

one, other = first.cms(), second.cms()
check(one.initbydim('python:monday', 2000, 7), True)
check(other.initbyprob('python:week', 0.001, 0.01), True)
check(other.incrby('python:monday', ['a', 'b'], [5, 1]), [5, 1])
check(one.merge('python:week', 1, ['python:monday'], [3]), True)
check(other.query('python:week', 'a', 'b', 'z'), [15, 3, 0])
check(vars(one.info('python:week')), {'width': 2000, 'depth': 7, 'count': 18})
