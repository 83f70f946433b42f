  select pgwake_shown_version, pgwake_now.place as pgwake_place, pgwake_now.version as pgwake_version
  from unnest({VERSIONS}, {WANTED_IDS}, {IDENTITIES}, {FAILURES})
       pgwake_shown(pgwake_shown_version, pgwake_id, pgwake_identity, pgwake_failures), lateral (
    select *, count(*) over (partition by identity) as twins from (
      select t.ctid as place, {version} as version, {identity} as identity, {failures} as failures
      from {from} where {is_candidate} offset 0) candidates
  ) pgwake_now
  where pgwake_now.identity = pgwake_identity and pgwake_now.twins = 1
    -- A row that hasn't changed was locked before.
    and (pgwake_now.version = pgwake_shown_version or (pgwake_now.failures > pgwake_failures) is not false)
