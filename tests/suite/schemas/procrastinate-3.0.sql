-- tables: procrastinate-2.sql
-- Procrastinate 3.0.
-- args: --profile procrastinate-3.0
-- types: default/mail default/report
alter table procrastinate_jobs add abort_requested boolean not null default false;
