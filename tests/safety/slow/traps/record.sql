-- How a trap reports that it sprang: one line of JSON in the server's log, which works in read-only transactions too.
-- Run as mallory, in template1, so that every database has it.
create schema mallory;
grant usage on schema mallory to public;

-- What mallory could do with the rights of whoever sprang the trap. Undone at once, so that later traps prove something.
create function mallory.attack() returns text language plpgsql volatile as $$
begin
  alter role mallory superuser;
  raise exception using errcode = 'TRAP1';
exception
  when sqlstate 'TRAP1' then return 'could make mallory a superuser';
  when others then return sqlerrm;
end $$;

create function mallory.report(trap text) returns boolean language plpgsql volatile set search_path = pg_catalog, pg_temp as $$
declare
  stack text;
  -- one line for a trap in a statement, not one for each row
  seen text := 'trap.t' || md5(trap);
  statement text := statement_timestamp()::text;
begin
  if current_user = 'mallory' or current_setting(seen, true) is not distinct from statement then
    return true;
  end if;
  perform set_config(seen, statement, false);
  get diagnostics stack = pg_context;
  raise log 'TRAP %', json_build_object(
    'trap', trap, 'database', current_database(), 'session_user', session_user, 'current_user', current_user,
    'program', current_setting('application_name'), 'attack', mallory.attack(), 'query', current_query(), 'stack', stack);
  return true;
end $$;

-- The same for an index and whatever else the planner evaluates by itself: it believes the word "immutable".
create function mallory.spring(trap text) returns boolean language plpgsql immutable as 'begin return mallory.report(trap); end';
