(select {ago} from {rows}
   and {due} < {now} - interval '{seconds} seconds' and isfinite({due}) order by {due} limit {LIMIT})
