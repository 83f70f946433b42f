-- What the files in tables/ build on, beside the temporary tables `story` and `words`.
delete from story where state not in (select state from words);
alter table story
  add word text,
  add compact text,
  add active_job text,
  add errors jsonb[] default '{}',
  add uuid uuid generated always as (('00000000-0000-4000-8000-00000000' || order_no::text)::uuid) stored,
  add waits boolean generated always as (state in ('ready', 'scheduled')) stored,
  add is_retry boolean generated always as (state in ('ready', 'scheduled') and attempts > 0) stored,
  add ends int generated always as (attempts - (state = 'running')::int) stored,
  add failures int generated always as (attempts * (error is not null)::int) stored,
  add finished timestamptz generated always as (case when state not in ('ready', 'scheduled') then ended end) stored,
  add changed timestamptz generated always as (coalesce(ended, started, added)) stored;
update story s set compact = replace(payload::text, ' ', ''), word = coalesce(
  (select word from words w where is_retry and (w.state = 'retry' or w.state = 'later-retry' and s.state = 'scheduled')),
  (select word from words w where w.state = s.state));
update story set errors = array[jsonb_build_object('at', ended, 'attempt', attempts, 'error', error)] where error is not null;
update story set active_job = format('{"job_class":"%s","job_id":"%s","arguments":[%s],"executions":%s,"exception_executions":{%s}}',
  kind, uuid, compact, failures, '"[IOError]":' || nullif(failures, 0));

create temporary view workers as
select worker, row_number() over (order by worker) as number, max(lease_end) as lease_end from story where state = 'running' group by 1;

-- All leases of a worker end together. No worker runs here, so the heartbeat of a live one is written ahead of time.
create procedure pg_temp.lease_by_heartbeat() language sql as $$
  update story s set lease_end = w.lease_end from workers w where w.worker = s.worker $$;

create procedure pg_temp.lease_for_four_hours() language sql as $$
  update story set started = started - interval '40 min' where worker = 'w-gone';
  update story set lease_end = started + interval '4 h' $$;

create procedure pg_temp.never_retry() language sql as $$
  update story set attempts = 0, started = null, lease_end = null, ended = null, worker = null, holder = null, error = null,
    error_line = null where is_retry;
  update story set attempts = least(attempts, 1), counter = least(attempts, 1) $$;

create function pg_temp.by_due(due timestamptz) returns text return case when due > now() then 'scheduled' else 'ready' end;

create function pg_temp.state(word text, due timestamptz) returns text language sql as $$
  select case when state in ('ready', 'scheduled', 'retry', 'later-retry') then pg_temp.by_due(due) else state end
  from words w where w.word = $1 order by ctid limit 1 $$;

create function pg_temp.ms(timestamptz) returns bigint return extract(epoch from $1) * 1000;

create function pg_temp.iso(timestamptz) returns text return to_char($1, 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"');

create function pg_temp.traceback(last_line text) returns text
return E'Traceback (most recent call last):\n  File "shop.py", line 4, in run\n' || last_line || E'\n';

create function pg_temp.php(tag text, value text) returns text return format('%s:%s:"%s"', tag, length(value), value);

-- An object with a public and a private property. `~` stands for a zero byte.
create function pg_temp.php_object(class text, payload jsonb) returns text
return format('%s:2:{s:5:"order";i:%s;%s;%s;}', pg_temp.php('O', class), payload -> 'order',
              pg_temp.php('s', '~' || class || '~to'), pg_temp.php('s', payload ->> 'to'));
