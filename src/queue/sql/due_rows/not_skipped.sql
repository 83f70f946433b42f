((select cardinality({SKIPPED_IDS}) + cardinality({TYPES}) + {ONLY_SMALL} = 0)
  or {id}::text <> all ({SKIPPED_IDS}){other_types}
  and ({ONLY_SMALL} = 0 or coalesce({is_small}, true)))
