(select {id}, {since}, {attempts} from {rows}
   and {due} >= {now} - make_interval(secs => date_part('epoch', now()) - {MARK}) order by {order} limit {LIMIT})
