-- A worker that uses pgwake's SQL functions, and doesn't listen. Its jobs take no time.
select count(pgwake.finish(id, lease_token)) from pgwake.claim('poller', null, 500) \watch :seconds
