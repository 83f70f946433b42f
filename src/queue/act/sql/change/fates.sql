-- Each array has an item for each job: its version, and the first skip rule and outcome rule that match it.
array(select pgwake_version from pgwake_found) as versions,
       array(select pgwake_skip from pgwake_found) as skips,
       array(select pgwake_outcome from pgwake_found) as outcomes{in_the_way}
