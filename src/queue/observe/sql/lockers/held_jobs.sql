,
         array_agg(job_id order by length(job_id), job_id) as ids, array_agg(job_kind order by length(job_id), job_id) as kinds
