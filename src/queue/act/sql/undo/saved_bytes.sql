with {found}
select * from (
  select {shown_version} as version, octet_length(({was})::text)::int8 as bytes from pgwake_found t{join} offset 0
) measured where bytes > {small}
