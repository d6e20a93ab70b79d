"""Enqueues RQ jobs through one node and processes them through another. Fails on an unexpected result."""
import sys
from datetime import timedelta

from redis import Redis
from rq import Queue, Retry, SimpleWorker

first, second = (Redis(port=int(port)) for port in sys.argv[1:])
queue = Queue('jobs', connection=first)
done = queue.enqueue('operator.add', 1, 2)
behind = queue.enqueue('operator.add', 3, 4, depends_on=done)
later = queue.enqueue_in(timedelta(0), 'operator.neg', 5)
at_front = queue.enqueue('operator.neg', 6, at_front=True)
failed = queue.enqueue('operator.truediv', 1, 0, retry=Retry(max=1))
assert queue.get_job_ids()[0] == at_front.id

SimpleWorker(['jobs'], connection=second).work(burst=True, with_scheduler=True, logging_level='ERROR')
assert [job.result for job in (done, behind, later, at_front)] == [3, 7, -5, -6]
assert failed.get_status() == 'failed'
assert queue.count == 0 and queue.failed_job_registry.get_job_ids() == [failed.id]
