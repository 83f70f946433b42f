select o.word, count(*) as jobs
from (select {word} from {from} t where ({is_known}) is not true limit {LIMIT}) o(word)
group by 1 order by 2 desc, 1 limit {most}
