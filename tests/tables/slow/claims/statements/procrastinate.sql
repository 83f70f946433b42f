-- setup
create function procrastinate_fetch_job_v2(text[], int) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;
create function procrastinate_finish_job_v1(int) returns setof int language plpgsql as $$ begin
  perform 1;
end $$;

-- claim
select * from procrastinate_fetch_job_v2(null, 1);

-- other: a result
select procrastinate_finish_job_v1(1);
