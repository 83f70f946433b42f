-- The audit table also records the jobs that a person has postponed.

alter table pgwake.actions drop constraint if exists actions_action_known,
    add constraint actions_action_known check (action in ('retry', 'give up', 'run now', 'postpone')) not valid;
