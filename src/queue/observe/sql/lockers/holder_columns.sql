,
       coalesce(h.ids, array[]::text[]) as ids, coalesce(h.kinds, array[]::text[]) as kinds,
       coalesce(a.xact_start, p.prepared) as since, a.backend_start, {role_name} as role_name,
       coalesce(a.query_start < now() - interval '15 s', false) as is_silent, h.waited_s,
       (select max(waited_s) from due where place not in (select place from holders)) as free_waited_s
