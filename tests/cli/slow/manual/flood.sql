insert into oban_jobs (worker, inserted_at, scheduled_at)
select 'Shop.Letter', now() - interval '5 min', now() + interval '1 day' from generate_series(1, 2000);
