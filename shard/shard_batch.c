#include "shard/shard_batch.h"

#include "shard/shard.h"

void shard_answer_all(struct shard *s, const struct shard_job *jobs, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        jobs[i].answer->rc = shard_answer(s, jobs[i].request, jobs[i].arena, jobs[i].answer);
    }
}
