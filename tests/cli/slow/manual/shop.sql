-- A day of a small shop in Oban's table: two jobs of a lost node still count as running, and three charges have failed.
truncate oban_jobs;
set timezone = 'UTC';
insert into oban_peers values ('Oban', 'shop@app-2', now() - interval '2 h', now() + interval '1 day');

insert into oban_jobs (id, state, worker, args, attempt, attempted_by, inserted_at, scheduled_at, attempted_at, completed_at)
select 4400 + n, 'completed', case when n % 3 = 0 then 'Shop.Charge' else 'Shop.Mail' end, jsonb_build_object('order', 700 + n), 1,
       '{shop@app-2}', at, at, at, at + interval '0.4 s'
from generate_series(1, 300) n, lateral (select now() - interval '90 min' - (300 - n) ^ 1.3 * interval '40 s' - n * n % 17 * interval '1 min') added(at);

insert into oban_jobs (id, state, worker, args, attempt, max_attempts, attempted_by, inserted_at, scheduled_at, attempted_at, discarded_at, errors)
select 4700 + n, 'discarded', 'Shop.Charge', jsonb_build_object('order', 1040 + n), 3, 3, '{shop@app-2}', at, at, at, at + interval '0.2 s',
       array[jsonb_build_object('at', at, 'attempt', 3, 'error', '** (Shop.CardDeclined) order ' || 1040 + n)]
from generate_series(1, 3) n, lateral (select now() - interval '5 h' + n * interval '1 min') added(at);

insert into oban_jobs (id, state, worker, args, attempt, attempted_by, inserted_at, scheduled_at, attempted_at)
select 4710 + n, 'executing', 'Shop.Mail', jsonb_build_object('order', 1050 + n), 1, '{shop@app-1}', at, at, at
from generate_series(1, 2) n, lateral (select now() - interval '200 min' + n * interval '1 min') added(at);

select setval(pg_get_serial_sequence('oban_jobs', 'id'), 4712);
analyze oban_jobs;
