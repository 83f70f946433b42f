-- Procrastinate 3.0.
-- include: procrastinate-2
alter function procrastinate_retry_job rename to procrastinate_retry_job_v1;
alter function procrastinate_cancel_job rename to procrastinate_cancel_job_v1;
