select ({ready_without_due}) + ({running_without_due}) as without_due,
       ({leased_for_ever}) as for_ever,
       ({parked}) as parked
