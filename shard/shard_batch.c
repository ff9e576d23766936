#include "shard/shard_batch.h"

#include "base/interleave.h"
#include "index/lanes.h"
#include "shard/hiding.h"

struct shard_batch {
    struct shard *shard;
    const struct shard_job *jobs;
};

static void answer_job(void *arg, size_t i)
{
    const struct shard_batch *b = arg;
    const struct shard_job *job = &b->jobs[i];
    job->answer->rc = shard_answer(b->shard, job->request, job->arena, job->answer);
}

/* Another job has said meanwhile whether the thread hides points. */
static void resume_job(void *arg, size_t i)
{
    const struct shard_batch *b = arg;
    hiding_set(!b->jobs[i].request->sees_hidden);
}

/* Other requests may write, or take locks around a search. */
static bool are_searches(const struct shard_job *jobs, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (jobs[i].request->kind != SHARD_SEARCH) {
            return false;
        }
    }
    return true;
}

void shard_answer_all(struct shard *s, const struct shard_job *jobs, size_t len)
{
    struct shard_batch b = { .shard = s, .jobs = jobs };
    interleave_run(&(struct interleaved_tasks){ .len = len,
                                                .lanes = are_searches(jobs, len) ? INDEX_LANES : 1,
                                                .run = answer_job,
                                                .resume = resume_job,
                                                .arg = &b });
}
