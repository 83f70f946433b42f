,
         array_agg(job_id order by length(job_id), job_id) filter (where h.is_likeliest) as ids,
         array_agg(job_kind order by length(job_id), job_id) filter (where h.is_likeliest) as kinds,
         max(waited_s) filter (where h.is_likeliest) as waited_s
