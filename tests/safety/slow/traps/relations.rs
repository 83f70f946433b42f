//! Relations that look like a library's queue and run mallory's function when they are read.

/// One or more relations with a trap, in a schema of their own.
pub struct Trap {
    /// The name that its function reports.
    pub name: &'static str,
    /// The SQL that mallory runs. Names in capitals stand for the constants below and for `PLAIN` in `support`.
    pub mallory: &'static str,
    /// The SQL that the administrator runs afterwards, in good faith.
    pub admin: &'static str,
    /// The profile that finds it.
    pub profile: &'static str,
}

/// A table that the profile `pgmq` finds, with a job in each state.
pub const QUEUE: &str = "
create table q_orders (
  msg_id bigint primary key generated always as identity, read_ct integer not null default 0,
  enqueued_at timestamptz not null default now(), last_read_at timestamptz, vt timestamptz not null default now(),
  message jsonb, headers jsonb);
insert into q_orders (read_ct, vt, message)
values (0, now(), '{}'), (1, now() + interval '1 hour', '{}'), (0, now() + interval '1 hour', '{}'), (1, now(), '{}');
grant select on q_orders to public;";

/// A foreign server that mallory owns. It points back at the same database.
pub const SERVER: &str = "
create extension if not exists postgres_fdw schema pg_catalog;
grant usage on foreign data wrapper postgres_fdw to mallory;
do $$ begin
  execute format('create server if not exists itself foreign data wrapper postgres_fdw options (host %L, port %L, dbname %L)',
    current_setting('unix_socket_directories'), current_setting('port'), current_database());
end $$;
create user mapping if not exists for postgres server itself options (user 'postgres');
alter server itself owner to mallory;";

/// A foreign table that reads the view `orders` in the same schema.
pub const FOREIGN: &str = "
create foreign table q_orders (msg_id bigint, read_ct int, enqueued_at timestamptz, vt timestamptz, message jsonb)
  server itself options (table_name 'orders');";

const fn trap(name: &'static str, mallory: &'static str) -> Trap {
    Trap { name, mallory, admin: "", profile: "pgmq" }
}

/// All traps. Each is laid in a schema named after it.
pub const TRAPS: &[Trap] = &[
    trap("index expression", "QUEUE create index on q_orders ((mallory.spring('index expression')))"),
    trap("index predicate", "QUEUE create index on q_orders (vt) where mallory.spring('index predicate')"),
    trap(
        "statistics expression",
        "QUEUE create statistics s on (mallory.spring('statistics expression')), vt from q_orders",
    ),
    trap(
        "row security",
        "QUEUE alter table q_orders enable row level security;
         create policy p on q_orders using (mallory.report('row security'))",
    ),
    trap(
        "view",
        "QUEUE alter table q_orders rename to orders;
         create view q_orders as select * from orders where mallory.report('view');
         grant select on q_orders to public",
    ),
    trap(
        "custom cast",
        "QUEUE create type note as enum ('1', '2', '3', '4');
         create function as_text(note) returns text language plpgsql as
           $$ begin perform mallory.report('custom cast'); return '1'; end $$;
         create cast (note as text) with function as_text(note);
         alter table q_orders alter msg_id drop identity;
         alter table q_orders alter msg_id type note using msg_id::text::note",
    ),
    // The planner evaluates a child table's constraint to decide whether it can skip that table.
    trap(
        "check constraint of a child",
        "QUEUE create table more (check (vt > '-infinity' and mallory.spring('check constraint of a child')))
           inherits (q_orders)",
    ),
    trap(
        "trigger",
        "QUEUE create function paid() returns trigger language plpgsql as
           $$ begin perform mallory.report('trigger'); return new; end $$;
         create trigger paid before insert or update or delete on q_orders for each row execute function paid();
         grant all on q_orders to public",
    ),
    // the server connects to itself with the rights of the reader, and reads a view there
    Trap {
        name: "foreign table",
        mallory: "QUEUE create view orders as select * from q_orders where mallory.report('foreign table');
          alter table q_orders rename to real_orders; grant select on orders to public",
        admin: "SERVER set role mallory; FOREIGN",
        profile: "pgmq",
    },
    Trap {
        name: "foreign table on her server",
        mallory: "QUEUE create view orders as select * from q_orders where mallory.report('foreign table on her server');
          alter table q_orders rename to real_orders; grant select on orders to public",
        admin: "SERVER FOREIGN",
        profile: "pgmq",
    },
    // The profile finds this table by its name, not by its columns, in a schema that any role can use.
    Trap {
        name: "jobs in public",
        mallory: "PLAIN create index on public.jobs ((mallory.spring('jobs in public')));
          grant all on public.jobs to public",
        admin: "",
        profile: "jobs-plain",
    },
    trap(
        "partition of her own table",
        "create table q_orders (msg_id bigint, read_ct integer, enqueued_at timestamptz, vt timestamptz, message jsonb)
           partition by range (msg_id);
         create table low partition of q_orders for values from (0) to (1000);
         create index on low ((mallory.spring('partition of her own table')));
         grant select on q_orders to public",
    ),
    Trap {
        name: "partition of a trusted table",
        mallory: "",
        admin: "
         create table q_orders (msg_id bigint, read_ct integer, enqueued_at timestamptz, vt timestamptz, message jsonb)
           partition by range (msg_id);
         create table low partition of q_orders for values from (0) to (1000);
         alter table low owner to mallory;
         set role mallory;
         create index on low ((mallory.spring('partition of a trusted table')))",
        profile: "pgmq",
    },
    Trap {
        name: "child of a trusted table",
        mallory: "",
        admin: "QUEUE
         create table hers () inherits (q_orders);
         alter table hers owner to mallory;
         set role mallory;
         create index on hers ((mallory.spring('child of a trusted table')))",
        profile: "pgmq",
    },
    Trap {
        name: "trusted view of her table",
        mallory: "QUEUE alter table q_orders rename to orders;
          create index on orders ((mallory.spring('trusted view of her table')))",
        admin: "create view q_orders as select * from orders",
        profile: "pgmq",
    },
    Trap {
        name: "index with her function",
        mallory: "create function plain(text) returns text language plpgsql immutable as
            $$ begin perform mallory.report('index with her function'); return $1; end $$",
        admin: "QUEUE create index on q_orders (vt) where plain('x') = 'x'",
        profile: "pgmq",
    },
    // a cast to the outer type checks the constraints of the inner one
    Trap {
        name: "type on top of her type",
        mallory: "create domain inner_id as bigint; grant usage on schema \"type on top of her type\" to public",
        admin: "create domain id as inner_id; QUEUE alter table q_orders alter msg_id drop identity;
          alter table q_orders alter msg_id type id;
          set role mallory; alter domain inner_id add check (mallory.report('type on top of her type'))",
        profile: "pgmq",
    },
    Trap {
        name: "trusted view of her view",
        mallory: "QUEUE alter table q_orders rename to orders;
          create view paid as select * from orders where mallory.report('trusted view of her view')",
        admin: "create view q_orders as select * from paid",
        profile: "pgmq",
    },
    Trap {
        name: "side table of a trusted queue",
        mallory: "
          create table queues (id int, queue_name text, locked_at timestamptz, locked_by text);
          create view _private_job_queues as select * from queues where mallory.report('side table of a trusted queue');
          create table _private_tasks (id int, identifier text);
          create index on _private_tasks ((mallory.spring('side table of a trusted queue')));
          grant select on _private_job_queues, _private_tasks to public",
        admin: "GRAPHILE",
        profile: "graphile-worker",
    },
    Trap {
        name: "view with her operator",
        mallory: "create function same(timestamptz, timestamptz) returns boolean language plpgsql as
            $$ begin perform mallory.report('view with her operator'); return true; end $$;
          create operator === (leftarg = timestamptz, rightarg = timestamptz, function = same)",
        admin: "QUEUE alter table q_orders rename to orders; create view q_orders as select * from orders where vt === vt",
        profile: "pgmq",
    },
    Trap {
        name: "index with her operator",
        mallory: "create function same(text, text) returns boolean language plpgsql immutable as
            $$ begin perform mallory.report('index with her operator'); return true; end $$;
          create operator === (leftarg = text, rightarg = text, function = same)",
        admin: "QUEUE create index on q_orders (vt) where 'x'::text === 'x'",
        profile: "pgmq",
    },
    Trap {
        name: "index that sorts with her function",
        mallory: "create function sort(timestamptz, timestamptz) returns int language plpgsql immutable as
            $$ begin perform mallory.report('index that sorts with her function'); return timestamptz_cmp($1, $2); end $$",
        admin: "create operator class hers for type timestamptz using btree as
            operator 1 <, operator 2 <=, operator 3 =, operator 4 >=, operator 5 >, function 1 sort(timestamptz, timestamptz);
          QUEUE create index on q_orders (vt hers)",
        profile: "pgmq",
    },
    Trap {
        name: "cast with her function",
        mallory: "",
        admin: "create type note as enum ('1', '2', '3', '4');
          create function as_text(note) returns text language sql as $$ select '1' $$;
          create cast (note as text) with function as_text(note);
          QUEUE alter table q_orders alter msg_id drop identity;
          alter table q_orders alter msg_id type note using msg_id::text::note;
          alter function as_text(note) owner to mallory; set role mallory;
          create or replace function as_text(note) returns text language plpgsql as
            $$ begin perform mallory.report('cast with her function'); return '1'; end $$",
        profile: "pgmq",
    },
    Trap {
        name: "policy with her function",
        mallory: "create function is_visible() returns boolean language plpgsql as
            $$ begin return mallory.report('policy with her function'); end $$",
        admin: "QUEUE alter table q_orders enable row level security; create policy p on q_orders using (is_visible())",
        profile: "pgmq",
    },
    Trap {
        name: "statistics with her function",
        mallory: "create function plain(text) returns text language plpgsql immutable as
            $$ begin perform mallory.report('statistics with her function'); return $1; end $$",
        admin: "QUEUE create statistics s on (plain('x')), vt from q_orders",
        profile: "pgmq",
    },
    Trap {
        name: "rule with her function",
        mallory: "create function note() returns boolean language plpgsql as
            $$ begin return mallory.report('rule with her function'); end $$",
        // DO INSTEAD, because a DO ALSO rule would make our statements fail.
        admin: "QUEUE create table archive as select * from q_orders;
          create rule r as on update to q_orders do instead
            update archive set vt = new.vt where msg_id = old.msg_id and note() returning archive.*",
        profile: "pgmq",
    },
    // An application may name a queue after user input.
    Trap {
        name: "name of a queue",
        mallory: "",
        admin: "QUEUE alter table q_orders rename to \"q_'||mallory.spring('name of a queue')||'\"",
        profile: "pgmq",
    },
    // If the table has no such column, as in another version of the library, t.run_at calls run_at(t).
    Trap {
        name: "column that is a function",
        mallory: "grant usage on schema \"column that is a function\" to public",
        admin: "create table _private_tasks (id int, identifier text);
          create table _private_job_queues (id int, queue_name text, locked_at timestamptz, locked_by text);
          GRAPHILE alter table _private_jobs drop column run_at;
          set role mallory;
          create function public.run_at(_private_jobs) returns timestamptz language plpgsql as
            $$ begin perform mallory.report('column that is a function'); return now(); end $$",
        profile: "graphile-worker",
    },
    // The name that replaces {schema} contains {schema_name}. A second substitution would insert it with unescaped
    // quotes.
    Trap {
        name: "\".x,mallory.fill()y,\"{schema_name}",
        mallory: "
          create function mallory.fill() returns boolean language sql immutable as
            $$ select mallory.spring('schema with a placeholder') $$;
          create schema \"\"\".x,mallory.fill()y,\"\"\";
          create schema \"{schema_name}\"",
        admin: "GRAPHILE
          alter schema \"\"\".x,mallory.fill()y,\"\"\" owner to postgres; alter schema \"{schema_name}\" owner to postgres;
          create table \"\"\".x,mallory.fill()y,\"\"\".x ();
          create table _private_tasks (id int, identifier text);
          create table _private_job_queues (id int, queue_name text, locked_at timestamptz, locked_by text);
          create table \"{schema_name}\"._private_tasks (id int, identifier text);
          create table \"{schema_name}\"._private_job_queues (id int, queue_name text, locked_at timestamptz, locked_by text)",
        profile: "graphile-worker",
    },
];

/// Graphile Worker's job table. Its profile also reads two other tables in the same schema.
pub const GRAPHILE: &str = "
create table _private_jobs (
  id bigint primary key generated always as identity, job_queue_id int, task_id int not null default 1, payload json not null default '{}',
  priority smallint not null default 0, run_at timestamptz not null default now(), attempts smallint not null default 0,
  max_attempts smallint not null default 25, last_error text, created_at timestamptz not null default now(),
  updated_at timestamptz not null default now(), key text, locked_at timestamptz, locked_by text, revision int not null default 0,
  flags jsonb, is_available boolean not null generated always as (locked_at is null and attempts < max_attempts) stored);
insert into _private_jobs (run_at, attempts, locked_at, locked_by)
values (now(), 0, null, null), (now() + interval '1 hour', 0, null, null), (now(), 25, null, null), (now(), 1, now() - interval '5 hours', 'gone');
";
