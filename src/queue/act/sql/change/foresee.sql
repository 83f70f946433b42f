with {found}
select {fates}
