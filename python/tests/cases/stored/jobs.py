"""The design whose search commit 2bf086be has saved in `jobs.checkpoint`."""

import quorate as q


class Jobs(q.Protocol, n=2, f=0):
    def start(self):
        self.is_done = [False] * 2

    @q.action(fair=True)
    def finish(self):
        job = self.any_of(range(2))
        if self.any_of([False, True]):
            self.is_done[job] = True

    @staticmethod
    def invariant_some_job_is_left(processes):
        return not all(all(p.is_done) for p in processes)
