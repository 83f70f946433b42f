-- claim
select jobAsJson from jobrunr_jobs where state = 'ENQUEUED' order by updatedAt limit 8 for update skip locked;

-- other: the search for orphans
select jobAsJson from jobrunr_jobs where state = 'PROCESSING' and updatedAt <= now() limit 100;
