"""Uses the JSON API of redis-py through two nodes. Fails on an unexpected result."""
import sys

import redis

first, second = (redis.Redis(port=int(port), decode_responses=True).json() for port in sys.argv[1:])
KEY = 'python:json'


def check(found, expected):
    assert repr(found) == repr(expected), (found, expected)


user = {'z': 1.0, 'id': 2**63 - 1, 'name': 'Zoë', 'on': True, 'tags': ['a'], 'home': {'city': 'Oslo'}}
check(first.set(KEY, '$', user), True)
check(second.set(KEY, '.', {}, nx=True), None)
check(second.get(KEY), user)
check(second.get(KEY, '$.z', '$..city'), {'$.z': [1.0], '$..city': ['Oslo']})
check(first.mget([KEY, 'python:none'], '.name'), ['Zoë', None])
check(first.numincrby(KEY, '.z', 1), 2.0)
check(second.numincrby(KEY, '$.id', -1), [2**63 - 2])
check(first.toggle(KEY, '.on'), False)
check(second.strappend(KEY, '!', '$.name'), [5])
check(first.strlen(KEY, '.name'), 5)
check(second.arrappend(KEY, '.tags', 'c', 'd'), 3)
check(first.arrinsert(KEY, '$.tags', 1, 'b'), [4])
check(second.arrindex(KEY, '.tags', 'b'), 1)
check(first.arrpop(KEY, '.tags'), 'd')
check(second.arrtrim(KEY, '$.tags', 1, -1), [2])
check(first.arrlen(KEY, '.tags'), 2)
check(second.objkeys(KEY, '.home'), ['city'])
check(first.objlen(KEY), 6)
check(second.type(KEY, '$.id'), ['integer'])
check(first.resp(KEY, '.tags'), ['[', 'b', 'c'])
check(second.debug('MEMORY', KEY, '.tags'), 9)
check(first.clear(KEY, '$.home'), 1)
check(second.pipeline().forget(KEY, '$.tags').get(KEY, '.home').execute(), [1, {}])
check(first.delete(KEY), 1)
check(second.get(KEY), None)
