-- Some libraries keep the jobs of a state in a table of their own.
select * from ({in_other_tables}
-- An id needn't be unique: partitions and child tables have their own keys, and a key's parts may contain a slash.
(select two.*, count(*) over () > 1 as is_shared from (select {shown} from {table} t where {has_id} limit 2) two limit 1)
) one limit 1
