select (select extract(epoch from {interval})::float8 from ({firsts}) firsts order by due limit 1) as seconds,
       {took}
