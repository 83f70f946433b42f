-- Graphile Worker 0.15, whose tables have shorter names.
alter table graphile_worker.jobs rename to _private_jobs;
alter table graphile_worker.tasks rename to _private_tasks;
-- include: graphile-worker
alter table graphile_worker._private_jobs rename to jobs;
alter table graphile_worker._private_tasks rename to tasks;
