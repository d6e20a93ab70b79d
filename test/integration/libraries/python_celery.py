"""Sends Celery tasks through one node to a worker on another. Fails on an unexpected result."""
import sys

from celery import Celery, chord, group, signature
from celery.contrib.testing.worker import start_worker

RESULT_S = 300


def connect(port):
    url = f'redis://127.0.0.1:{port}'
    return Celery('app', broker=url, backend=url, set_as_current=False)


client, worker = (connect(port) for port in sys.argv[1:])


@worker.task(name='add')
def add(*numbers):
    return sum(numbers)


@worker.task(name='total')
def total(numbers):
    return sum(numbers)


@worker.task(name='third_time', bind=True)
def third_time(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0)
    return self.request.retries


def task(name, *args):
    return signature(name, args, app=client)


with start_worker(worker, pool='solo', perform_ping_check=False, shutdown_timeout=RESULT_S):
    assert task('add', 1, 2).delay().get(RESULT_S) == 3
    assert task('add', 3).apply_async(countdown=0.2).get(RESULT_S) == 3
    assert task('third_time').delay().get(RESULT_S) == 2
    assert group(task('add', n) for n in range(20)).apply_async().get(RESULT_S) == list(range(20))
    assert (task('add', 1) | task('add', 2) | task('add', 3)).delay().get(RESULT_S) == 6
    assert chord([task('add', n) for n in range(10)], app=client)(task('total')).get(RESULT_S) == 45
