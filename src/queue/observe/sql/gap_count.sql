(select count(*) from (select from {rows} and {slice}
       and case when {gap} then {may_match} end limit {most}) capped)
